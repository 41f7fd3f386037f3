package gateway

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/chancery-gateway/chancery/runtime/internal/system/wakeup"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/translators/envoy"
	"github.com/chancery-gateway/chancery/translators/ir"
	"github.com/chancery-gateway/chancery/xds"
)

// loadLastGood serves the previous run's last known good configuration until the first compile.
func (g *Gateway) loadLastGood() {
	set, err := xds.Load(g.options.StateDir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
	case err != nil:
		g.log.Warn("cannot load the last known good configuration", "error", err)
	default:
		g.passwords.Update(envoy.PasswordFiles(set))
		g.server.Restore(envoy.WithKeepalive(set))
		g.saved = set
		g.stale.Store(true)
		g.log.Info("serving the last known good configuration until the first compile", "dir", g.options.StateDir)
	}
}

// endpointsPause separates a save from the next one in which only endpoints have changed. Pods are replaced all the time, and after a
// crash the stored endpoints serve only until the first compile.
const endpointsPause = 10 * time.Second

// keepLastGood stores the served configuration after each change, with pauses in between, and during shutdown if it has changed.
// It repeats a failed save after each pause.
func (g *Gateway) keepLastGood(ctx context.Context) error {
	failing := false
	for ctx.Err() == nil || len(g.saveDue) > 0 {
		select {
		case <-ctx.Done():
			continue
		case <-g.saveDue:
		}
		isLastAttempt := ctx.Err() != nil
		postponed, err := g.saveLastGood(ctx)
		switch {
		case err != nil && !failing:
			g.log.Warn("cannot store the last known good configuration; retrying", "error", err)
		case err == nil && failing && g.saved != nil:
			g.log.Info("the last known good configuration is stored again")
		}
		failing = err != nil
		mustRetry := failing && !isLastAttempt
		if mustRetry {
			wakeup.Signal(g.saveDue)
		}
		pause := savePause(g.server.Served())
		if postponed {
			wakeup.Signal(g.saveDue)
			pause = min(pause, time.Until(g.endpointsDue))
		}
		delay.Sleep(ctx, pause)
	}
	return nil
}

// savePause returns the pause that limits saving to about 4 MiB a second. Every save writes all resources.
func savePause(set ir.ResourceSet) time.Duration {
	var size int
	for _, list := range set {
		for _, r := range list {
			size += len(r.Name) + len(r.Value)
		}
	}
	return time.Second * time.Duration(min(max(size/(4<<20), 1), 10))
}

// saveLastGood stores the objects' last known good versions, the bootstrap, and the xDS resources if Envoy has accepted them.
// It postpones a change of endpoints alone until endpointsDue, unless ctx has ended.
func (g *Gateway) saveLastGood(ctx context.Context) (postponed bool, err error) {
	served := g.server.Served()
	g.mu.Lock()
	publication := g.programs.publication // An endpoint update has no publication of its own.
	g.mu.Unlock()
	bounded, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	accepted := g.options.Envoy == "" || g.server.Acknowledged(bounded, publication) == nil
	started := time.Now()
	endpointsCanWait := ctx.Err() == nil && started.Before(g.endpointsDue)
	switch {
	case !accepted, g.isSaved(served):
	case endpointsCanWait && g.isSavedExceptEndpoints(served):
		postponed = true
	default:
		g.endpointsDue = started.Add(endpointsPause)
		err = g.saveResources(served)
	}
	err = errors.Join(err, g.validation.fallback.Save(), g.writeBootstrap())
	g.metrics.Stage("save", time.Since(started))
	return postponed, err
}

// saveResources replaces the last known good file. If that fails, it removes the file, because a restart would otherwise serve
// routes without the guards that they have got since.
func (g *Gateway) saveResources(set ir.ResourceSet) error {
	if err := xds.Save(g.options.StateDir, set); err != nil {
		g.saved = nil
		return errors.Join(err, xds.Discard(g.options.StateDir))
	}
	g.saved = set
	return nil
}

// isSaved reports whether the last known good file already has these resources.
func (g *Gateway) isSaved(set ir.ResourceSet) bool {
	return sameResources(set[ir.TypeEndpoint], g.saved[ir.TypeEndpoint]) && g.isSavedExceptEndpoints(set)
}

func (g *Gateway) isSavedExceptEndpoints(set ir.ResourceSet) bool {
	return g.saved != nil && maps.EqualFunc(withoutEndpoints(set), withoutEndpoints(g.saved), sameResources)
}

func withoutEndpoints(set ir.ResourceSet) ir.ResourceSet {
	set = maps.Clone(set)
	delete(set, ir.TypeEndpoint)
	return set
}

func sameResources(a, b []*ir.Resource) bool {
	return slices.EqualFunc(a, b, func(x, y *ir.Resource) bool { return x == y || reflect.DeepEqual(x, y) })
}
