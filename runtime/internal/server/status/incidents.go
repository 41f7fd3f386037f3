package status

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/certnames"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/serving"
	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// This file reports the causes that come and go with pods and certificates. They get only Events, because a false condition would
// fail the sync of a rollout or of a scale to zero.

const (
	// incidentDelay is how long a cause must last before its first Event, and the pause after a failed write.
	incidentDelay = 30 * time.Second
	// incidentInterval is the time between two searches for causes. Searching after each change of endpoints would cost too much.
	incidentInterval = 5 * time.Second
	// incidentRate limits the requests per second for these Events.
	incidentRate = 50
)

// never is the time of an Event that is not renewed.
var never = time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)

// incidentNotices has the reason and the advice for each kind of incident that no condition shows.
var incidentNotices = map[string]notice{
	serving.IncidentEndpoints:   {"NoEndpoints", " (check the Service's selector and ports, and whether its pods are ready)"},
	serving.IncidentStandby:     {"StandbyInUse", ""},
	serving.IncidentCertificate: {reasonCertificateExpired, ""},
	serving.IncidentLostHost:    {"CertificateLostHost", ""},
}

// routeIncident is the subject of one Event. The object of a generated route is its custom object.
type routeIncident struct {
	object          snapshot.Ref
	apiVersion, uid string
	notice
	// at and generation are set for a lost guard, whose subject is the edited object.
	at         time.Time
	generation int64
}

// incidentSchedule follows the causes. It has its own tracker, because the writer's is locked by each status.
type incidentSchedule struct {
	routes serving.Tracker
	// due has the time of each current cause's next Event.
	due map[routeIncident]time.Time
	// hints end the messages. They are not part of a cause, so that a pod that comes and goes does not restart its delay.
	hints map[routeIncident]string
	// observed and newest are the input of the last search.
	observed *Observation
	newest   *snapshot.Snapshot
}

// update finds the current causes. A cause that has ended starts its delay again when it returns.
func (s *incidentSchedule) update(o *Observation, now time.Time) {
	if o.Result == nil {
		return
	}
	newest := o.Result.Snapshot
	if o.Newest != nil {
		newest = cmp.Or(o.Newest(), newest)
	}
	var lost []certnames.Loss
	if o.LostHosts != nil {
		lost = o.LostHosts()
	}
	// The expiry of a certificate causes a compile, but that of a lost host only shortens the list.
	if o == s.observed && newest == s.newest && len(lost) == len(s.routes.LostHosts) {
		return
	}
	s.routes.LostHosts = lost
	s.routes.Update(o.Result.WithEndpoints(newest), o.Findings)
	routes, due := s.routes.Routes(), map[routeIncident]time.Time{}
	s.hints = map[routeIncident]string{}
	for _, incident := range s.routes.Incidents(routes, now) {
		n, hasEvent := incidentNotices[incident.Kind]
		if !hasEvent {
			continue
		}
		n.message = incident.Message + n.message
		for _, ref := range incident.Routes {
			written := routes[ref].Root()
			x := routeIncident{object: written.Ref, apiVersion: written.APIVersion, uid: written.UID, notice: n}
			due[x] = cmp.Or(s.due[x], now.Add(incidentDelay))
			s.hints[x] = cmp.Or(s.hints[x], incident.Hint)
		}
	}
	for _, x := range append(ignoredAnnotations(o), lostGuards(o)...) {
		due[x] = cmp.Or(s.due[x], now)
	}
	s.due, s.observed, s.newest = due, o, newest
}

// reasonIgnoredAnnotation is the reason of the Event for an object that an annotation may not define.
const reasonIgnoredAnnotation = "AnnotationIgnored"

// ignoredAnnotations returns those Events, which go to the annotated Service or Ingress. No status can show them.
func ignoredAnnotations(o *Observation) (all []routeIncident) {
	for i := range o.Findings {
		d := &o.Findings[i]
		if !problem.IsBeyondAuthor(d.Code) {
			continue
		}
		if parent := o.Result.Snapshot.Get(d.Related.GroupKind(), d.Related.Namespace, d.Related.Name); parent != nil {
			n := notice{reasonIgnoredAnnotation, d.Object.String() + ": " + serving.Sentence(d)}
			all = append(all, routeIncident{object: parent.Ref, apiVersion: parent.APIVersion, uid: parent.UID, notice: n})
		}
	}
	return all
}

const reasonGuardRemoved = "GuardRemoved"

// lostGuards returns the Events of the edits that have removed a guard.
func lostGuards(o *Observation) (all []routeIncident) {
	if o.LostGuards == nil {
		return nil
	}
	for _, lost := range o.LostGuards() {
		edited := lost.Object
		all = append(all, routeIncident{object: edited.Ref, apiVersion: edited.APIVersion, uid: edited.UID,
			notice: notice{reasonGuardRemoved, lost.Message}, at: lost.Time, generation: edited.Generation})
	}
	return all
}

// incidentEvent gives the Event of an edit that edit's time. Its name is the same on all replicas, and differs for a later edit.
func (w *Writer) incidentEvent(o *unstructured.Unstructured, x routeIncident) *unstructured.Unstructured {
	e := w.newEvent(o, x.notice)
	if !x.at.IsZero() {
		e.SetName(fmt.Sprint(eventName(e), ".", x.generation))
		at := x.at.UTC().Format(time.RFC3339)
		e.Object["firstTimestamp"] = at
		e.Object["lastTimestamp"] = at
	}
	return e
}

// announceIncidents creates and renews the Events of routes until ctx ends.
func (w *Writer) announceIncidents(ctx context.Context) {
	s := &incidentSchedule{routes: serving.Tracker{Watched: w.options.WatchesServices}}
	for {
		now := time.Now()
		s.update(w.latest.Load(), now)
		// A long backlog yields to the next search, so that a route that has recovered gets no Event.
		nextSearch := time.Now().Add(incidentInterval)
		w.writeIncidents(ctx, s, now, nextSearch)
		if !delay.Sleep(ctx, time.Until(nextSearch)) {
			return
		}
	}
}

// writeIncidents writes the Events that are due now. It starts no request after the deadline.
func (w *Writer) writeIncidents(ctx context.Context, s *incidentSchedule, now, deadline time.Time) {
	for x, due := range s.due {
		if ctx.Err() != nil || time.Now().After(deadline) {
			return
		}
		if now.Before(due) {
			continue
		}
		s.due[x] = now.Add(incidentDelay)
		if !w.needsIncident(x) {
			continue
		}
		o := involvedObject(x.object, x.apiVersion, x.uid)
		hinted := x
		hinted.message += s.hints[x]
		err := renewEvent(ctx, w.incidentClient, w.incidentEvent(o, hinted))
		if err == nil {
			s.due[x] = now.Add(eventRenewal)
		}
		if err == nil && !x.at.IsZero() { // An edit happens once.
			s.due[x] = never
		}
		w.logEventError(ctx, o, err)
	}
}

// needsIncident reports whether this installation reports on the object, and has no other Event for the cause.
func (w *Writer) needsIncident(x routeIncident) bool {
	if x.reason == reasonIgnoredAnnotation || x.reason == reasonGuardRemoved {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	want, isOurs := w.wanted[x.object]
	namesCertificate := x.reason == reasonCertificateExpired && want.expiredCertificates != "" // as an Ingress does
	return isOurs && !want.Foreign && !namesCertificate
}
