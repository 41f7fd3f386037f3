//go:build !linux

package deploy_test

import "errors"

func isolateNetwork() error { return errors.New("only Linux has network namespaces") }
