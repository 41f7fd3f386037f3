package server

import (
	"log/slog"

	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/command/internal/setup"
	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/server/gateway"
	"github.com/chancery-gateway/chancery/runtime/internal/server/watt"
	"github.com/chancery-gateway/chancery/snapshot/source/files"
	"github.com/chancery-gateway/chancery/snapshot/source/istio"
	"github.com/chancery-gateway/chancery/snapshot/source/join"
)

// joinSources combines the gateway's source with the other configured sources: Istio's certificate, snapshots that local
// programs post, and, for a cluster, the manifest directories.
func (srv *process) joinSources(source gateway.Source, o *gateway.Options) (gateway.Source, error) {
	s := srv.Settings
	var parts []join.Part
	if s.IstioDir != "" {
		parts = append(parts, join.Part{Source: istio.New(istio.Options{Dir: s.IstioDir, Namespace: s.Namespace, Logger: o.Log}), Name: "Istio", Overrides: true})
	}
	main := join.Part{Source: source, Name: "the files"}
	if o.Snapshots { // a cluster
		main.Name = "the cluster"
	}
	parts = append(parts, main)
	if o.Snapshots {
		if dirs := setup.ConfigDirs(srv.Env); len(dirs) > 0 {
			manifests, err := srv.watchFiles(dirs, o.Log)
			if err != nil {
				return nil, &cli.Status{Code: cli.ExitUsage, Err: err}
			}
			recorded := recordingSource{manifests, &srv.manifests}
			parts = append(parts, join.Part{Source: srv.secrets.ofFiles(recorded), Name: "the manifest directory"})
		}
	}
	if s.AcceptSnapshots {
		posted := watt.NewSource()
		o.Posted = posted
		parts = append(parts, join.Part{Source: posted, Name: "the submitted snapshot"})
	}
	return join.New(parts...), nil
}

// watchFiles returns a source that watches the paths.
func (srv *process) watchFiles(paths []string, log *slog.Logger) (*files.Source, error) {
	reader, err := setup.InputOptions(srv.Env, input.Options{Exclude: srv.exclude}).Reader()
	if err != nil {
		return nil, err
	}
	return files.New(paths, files.Options{MaxDelay: srv.Settings.ReconfigMaxDelay, Logger: log, Reader: reader})
}
