//go:build !linux

package supervisor

import "syscall"

// exitWithParent does nothing: only Linux has a parent death signal.
func exitWithParent(*syscall.SysProcAttr) {}
