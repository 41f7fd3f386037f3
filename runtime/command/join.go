package command

import (
	"errors"
	"io/fs"
	"os"

	"github.com/chancery-gateway/chancery/runtime/gateway"
	"github.com/chancery-gateway/chancery/runtime/watt"
	"github.com/chancery-gateway/chancery/snapshot/istio"
	"github.com/chancery-gateway/chancery/snapshot/join"
)

// initConfigDir is where a container image can include manifests (Emissary's fixed path).
const initConfigDir = "/ambassador/init-config"

// configDirs returns the manifest directories that exist.
func (a *app) configDirs() (dirs []string) {
	for _, dir := range []string{a.settings.ConfigDir, initConfigDir} {
		if _, err := os.Stat(dir); dir != "" && !errors.Is(err, fs.ErrNotExist) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// joinSources combines the gateway's source with the other configured sources: Istio's certificate, snapshots that local
// programs post, and, for a cluster, the manifest directories.
func (a *app) joinSources(o *gateway.Options) (gateway.Source, error) {
	s := a.settings
	var parts []join.Part
	if s.IstioDir != "" {
		parts = append(parts, join.Part{Source: istio.New(istio.Options{Dir: s.IstioDir, Namespace: s.Namespace, Logger: o.Log}), Name: "Istio", Overrides: true})
	}
	main := join.Part{Source: o.Source, Name: "the files"}
	if o.Snapshots { // a cluster
		main.Name = "the cluster"
	}
	parts = append(parts, main)
	if o.Snapshots {
		if dirs := a.configDirs(); len(dirs) > 0 {
			source, err := a.watchFiles(dirs, o.Log)
			if err != nil {
				return nil, &status{exitUsage, err}
			}
			parts = append(parts, join.Part{Source: source, Name: "the manifest directory"})
		}
	}
	if s.AcceptSnapshots {
		posted := watt.NewSource()
		o.Posted = posted
		parts = append(parts, join.Part{Source: posted, Name: "the submitted snapshot"})
	}
	return join.New(parts...), nil
}
