package status

import (
	"cmp"
	"context"
	"maps"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

const (
	reasonNoEnvoy = "NoEnvoy"
	// noEnvoyDelay lets an Envoy move to another replica, whose Lease then reports it.
	noEnvoyDelay = 20 * time.Second
	// reconnectDelay replaces it for a new leader. After a restart, Envoys keep serving, but can connect only to a ready pod.
	reconnectDelay = time.Minute
)

// outage is a problem that no condition shows, so that only an Event reports it.
type outage struct {
	object snapshot.Ref
	notice
	// lost means that the Gateway's pool had an Envoy, so that the wait for reconnects is over.
	lost bool
}

// delay returns the time that the outage must last before its first Event.
func (x outage) delay(isNewLeader bool) time.Duration {
	switch {
	case x.reason != reasonNoEnvoy:
		return problemDelay
	case isNewLeader && !x.lost:
		return reconnectDelay
	}
	return noEnvoyDelay
}

// rememberPools sets seenPools. The schedule alone would miss an Envoy that connects and ends between two of its passes.
func (o *Observation) rememberPools(previous *Observation) {
	o.seenPools = map[string]bool{}
	if previous != nil {
		maps.Copy(o.seenPools, previous.seenPools)
	}
	for pool, connected := range o.ConnectedPools {
		o.seenPools[pool] = o.seenPools[pool] || connected
	}
}

// outages returns the Gateways without an Envoy and the invalid ConfigMaps.
func (o Observation) outages() (all []outage) {
	for gateway, name := range serving.GatewayPools(o.Statuses) {
		if pool := o.awaitedPool(serving.FindStatus(o.Statuses, gateway)); pool != "" {
			message := "no Envoy of " + pool + " is connected, so the Gateway is unreachable or gets no updates; check the pool's pods"
			all = append(all, outage{gateway, notice{reasonNoEnvoy, message}, o.seenPools[name]})
		}
	}
	invalid := map[snapshot.Ref]string{}
	for i := range o.Findings {
		if d := &o.Findings[i]; d.Severity == snapshot.Error && d.Object.GroupKind() == snapshot.KindConfigMap {
			invalid[d.Object] = join(invalid[d.Object], serving.Sentence(d))
		}
	}
	for configMap, message := range invalid {
		all = append(all, outage{object: configMap, notice: notice{reasonRejected, message}})
	}
	return all
}

// outageSchedule has the time of each current outage's next Event.
type outageSchedule map[outage]time.Time

// next returns the schedule after an observation. s is nil for a leader's first.
func (s outageSchedule) next(o *Observation, now time.Time) outageSchedule {
	next := outageSchedule{}
	for _, x := range o.outages() {
		next[x] = cmp.Or(s[x], now.Add(x.delay(s == nil)))
	}
	return next
}

// announceOutages creates and renews the Events of outages until ctx ends.
func (w *Writer) announceOutages(ctx context.Context) {
	var schedule outageSchedule
	var scheduled *Observation
	for delay.Sleep(ctx, time.Second) {
		if latest := w.latest.Load(); latest != scheduled {
			schedule, scheduled = schedule.next(latest, time.Now()), latest
		}
		for x, due := range schedule {
			if time.Now().Before(due) {
				continue
			}
			resource := schema.GroupVersionResource{Version: "v1", Resource: "configmaps"}
			if x.reason == reasonNoEnvoy {
				resource = byKind[x.object.GroupKind()].resource()
			}
			// `kubectl describe` needs the UID, and a rejected object may be in no snapshot.
			o, err := w.client.Resource(resource).Namespace(x.object.Namespace).Get(ctx, x.object.Name, metav1.GetOptions{})
			schedule[x] = time.Now().Add(eventRenewal)
			if err == nil {
				w.event(ctx, o, x.notice)
			} else if !apierrors.IsNotFound(err) {
				schedule[x] = time.Now().Add(noEnvoyDelay)
			}
		}
	}
}
