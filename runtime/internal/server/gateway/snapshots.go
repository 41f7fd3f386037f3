package gateway

import (
	"crypto/sha1" // for version 5 UUIDs (RFC 9562), not for security
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"slices"

	"github.com/chancery-gateway/chancery/runtime/internal/server/health"
	"github.com/chancery-gateway/chancery/runtime/internal/server/watt"
	"github.com/chancery-gateway/chancery/runtime/internal/settings"
	"github.com/chancery-gateway/chancery/snapshot"
)

// listenForSnapshots opens the listeners of the snapshot server. An unavailable address is an error only if it was set explicitly.
func (g *Gateway) listenForSnapshots() (all []net.Listener, err error) {
	if !g.options.Snapshots {
		return nil, nil
	}
	for _, a := range []struct{ address, setting string }{
		{g.settings.SnapshotAddress, "snapshot-address"}, {g.settings.SnapshotExternalAddress, "snapshot-external-address"},
	} {
		if a.address == "" {
			continue
		}
		l, err := listen("tcp", a.address, "the snapshot server's address", a.setting)
		explicit := slices.ContainsFunc(g.settings.Origins(), func(o settings.Origin) bool { return o.Name == a.setting && o.Source != "default" })
		switch {
		case err == nil:
			all = append(all, l)
		case explicit:
			for _, l := range all {
				l.Close()
			}
			return nil, err
		default:
			g.log.Warn("cannot serve snapshots", "error", err)
		}
	}
	return all, nil
}

// snapshotHandler serves the source's newest snapshot without Secret values: /snapshot to local clients, and /snapshot-external to
// all.
func (g *Gateway) snapshotHandler() http.Handler {
	write := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		s := g.newest.Load()
		if s == nil {
			http.Error(w, "there is no snapshot yet", http.StatusServiceUnavailable)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_ = watt.Write(w, s, watt.Meta{ // the client may have disconnected
			ClusterID: g.clusterID(s), AmbassadorID: g.settings.AmbassadorID, AmbassadorVersion: g.options.Version,
		})
	})
	mux := http.NewServeMux()
	mux.Handle("GET /snapshot", health.Local(write))
	mux.Handle("GET /snapshot-external", write)
	return mux
}

// clusterID returns the configured ID, or else Emissary's: a UUID derived from the UID of the default or the only watched
// namespace.
func (g *Gateway) clusterID(s *snapshot.Snapshot) string {
	if id := g.settings.ClusterID; id != "" {
		return id
	}
	root, name := "00000000-0000-0000-0000-000000000000", "default"
	if g.settings.SingleNamespace {
		name = g.settings.Namespace
	}
	if o := s.Get(snapshot.KindNamespace, "", name); o != nil && o.UID != "" {
		root = o.UID
	}
	space, _ := hex.DecodeString("6ba7b8119dad11d180b400c04fd430c8") // the URL namespace of RFC 9562
	h := sha1.New()
	h.Write(space)
	fmt.Fprintf(h, "d6e_id://%s/%s", root, g.settings.AmbassadorID)
	b := h.Sum(nil)[:16]
	b[6], b[8] = b[6]&0x0f|0x50, b[8]&0x3f|0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
