package kube

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/json/jsontext"
	"os"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/delay"
)

// Secrets and ConfigMaps are watched as metadata only; "Secret" in this file covers both. The content is read once the name
// appears anywhere in another object. That can read an unneeded Secret, but never misses one, even for kinds that are added later.

// mentions indexes Secrets and the words that may refer to them. clusterState.mu guards it.
type mentions struct {
	// counts has the number of occurrences of each candidate name in all objects.
	counts map[string]int
	// secrets has the Secrets of all namespaces by name.
	secrets map[string]map[*decodedObject]struct{}
	// reading has the Secrets whose content is being read, with the start time. Removing an entry cancels the read.
	reading map[*decodedObject]time.Time
	// computesNames is the argument of ReadAllSecretsWhile, and computing is the number of objects that it selects.
	computesNames func(*snapshot.Object) bool
	computing     int
	// keepsSecrets is set by ReadAllSecretsWhile. A Secret that loses its last mention then stays until it changes.
	keepsSecrets bool
}

// secretContent is the state of reading a Secret's content.
type secretContent struct {
	query     *query
	namespace string
	name      string
	// readVersion is the resourceVersion of the decoded content, or "" if it has not been read.
	readVersion string
	// counted is the content whose mentions are in the counts.
	counted []*snapshot.Object
	// failure is set while the content cannot be read, and startup limits how long the first snapshot waits for it.
	failure *failure
	startup
}

func (c *secretContent) ref() snapshot.Ref {
	return snapshot.Ref{Kind: c.query.kind.Kind, Namespace: c.namespace, Name: c.name}
}

func (c *secretContent) isSecret() bool { return c.query.kind.GroupKind() == snapshot.KindSecret }

// isAwaited reports whether snapshots wait for the content.
func (c *secretContent) isAwaited() bool { return c.readVersion == "" && !c.isDeniedByBinding() }

// kindsWithoutSecretRefs are not scanned for names: they cannot refer to a Secret, and have many objects.
// For ConfigMaps, see clientSettingsIn.
var kindsWithoutSecretRefs = map[string]bool{
	"Mapping": true, "TCPMapping": true, "Service": true, "EndpointSlice": true, "Endpoints": true, "Namespace": true, "Secret": true, "ConfigMap": true,
	"HTTPRoute": true, "GRPCRoute": true, "TLSRoute": true, "TCPRoute": true, "UDPRoute": true,
}

// maxNameLength is the maximum length of "name.namespace".
const maxNameLength = 253 + 1 + 63

// candidateNames calls found for each word in an object that may name a Secret, both whole and up to its last dot
// ("name.namespace"). That includes the words in policies and scripts.
func candidateNames(raw []byte, found func(string)) {
	d := jsontext.NewDecoder(bytes.NewBuffer(raw), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	for {
		token, err := d.ReadToken()
		if err != nil {
			return // end of input; raw is valid JSON
		}
		if token.Kind() != '"' {
			continue
		}
		text := token.String()
		if strings.Contains(text, "$") { // Emissary's kinds may have a name such as "tls-${STAGE}".
			text += " " + os.ExpandEnv(text)
		}
		for _, name := range strings.FieldsFunc(text, func(c rune) bool {
			return !(c >= 'a' && c <= 'z' || c >= '0' && c <= '9' || c == '-' || c == '.')
		}) {
			if len(name) > maxNameLength {
				continue
			}
			found(name)
			if i := strings.LastIndexByte(name, '.'); i > 0 {
				found(name[:i])
			}
		}
	}
}

// alwaysRead are the Secrets that are used even if no object mentions them. The Module resource "tls" has two as defaults.
var alwaysRead = []string{"fallback-self-signed-cert", "ambassador-certs", "ambassador-cacert", api.DefaultsName}

func newMentions() mentions {
	m := mentions{counts: map[string]int{}, secrets: map[string]map[*decodedObject]struct{}{}, reading: map[*decodedObject]time.Time{}}
	m.computesNames = func(*snapshot.Object) bool { return false }
	for _, name := range alwaysRead {
		m.counts[name] = 1
	}
	return m
}

// countMentions updates the counts for objects that were added (delta = 1) or removed (delta = -1).
func (cs *clusterState) countMentions(objects []*snapshot.Object, delta int) {
	for _, o := range objects {
		if !kindsWithoutSecretRefs[o.Kind] {
			cs.countMentionsIn(o.Raw, delta)
		}
		if cs.mentions.computesNames(o) {
			cs.countComputing(delta)
		}
	}
}

// countComputing reads all Secrets for the first object that can compute names, and evicts the unmentioned ones after the last.
func (cs *clusterState) countComputing(delta int) {
	before := cs.mentions.computing
	cs.mentions.computing += delta
	if before > 0 && cs.mentions.computing > 0 {
		return
	}
	for _, named := range cs.mentions.secrets {
		for u := range named {
			cs.reconcileSecret(u)
		}
	}
}

// clientSettingsIn returns the client settings and defaults of the ConfigMaps among the objects, as JSON. They can name CAs.
func clientSettingsIn(objects ...*snapshot.Object) []byte {
	var texts []string
	for _, o := range objects {
		if config, ok := o.Spec.(*snapshot.ConfigMap); ok {
			texts = append(texts, config.Data[api.KeyClientSettings], config.Data[api.KeyDefaults])
		}
	}
	raw, _ := json.Marshal(texts) // Strings always encode.
	return raw
}

// recount replaces the mentions of a Secret's content. Call it last, because it can evict that Secret too.
func (cs *clusterState) recount(c *secretContent, objects []*snapshot.Object) {
	before := c.counted
	if len(before)+len(objects) == 0 {
		return
	}
	c.counted = objects
	cs.countMentionsIn(clientSettingsIn(objects...), 1)
	cs.countMentionsIn(clientSettingsIn(before...), -1)
}

func (cs *clusterState) countMentionsIn(raw []byte, delta int) {
	candidateNames(raw, func(text string) {
		n := cs.mentions.counts[text] + delta
		if n > 0 {
			cs.mentions.counts[text] = n
		} else {
			delete(cs.mentions.counts, text)
		}
		if n == 1 && delta == 1 || n == 0 {
			for u := range cs.mentions.secrets[text] {
				// A version that is still being compiled can become the previous version of the edit that dropped the name.
				isKept := n == 0 && cs.mentions.keepsSecrets && u.content.isSecret() && u.content.readVersion == u.version
				if !isKept {
					cs.reconcileSecret(u)
				}
			}
		}
	})
}

// replaceSecret replaces before with after; either may be nil. The previous content stays until the new one has been read.
func (cs *clusterState) replaceSecret(before, after *decodedObject) {
	if before != nil {
		delete(cs.mentions.secrets[before.content.name], before)
		if len(cs.mentions.secrets[before.content.name]) == 0 {
			delete(cs.mentions.secrets, before.content.name)
		}
		delete(cs.mentions.reading, before)
		delete(cs.diagnosed, before)
		if after == nil {
			for _, o := range before.objects {
				cs.release(o)
			}
			cs.recount(before.content, nil)
			return
		}
		after.content.counted = before.content.counted
		after.objects, after.diagnostics, after.content.readVersion = before.objects, before.diagnostics, before.content.readVersion
		if len(after.diagnostics) > 0 {
			cs.diagnosed[after] = struct{}{}
		}
	}
	named := cs.mentions.secrets[after.content.name]
	if named == nil {
		named = map[*decodedObject]struct{}{}
		cs.mentions.secrets[after.content.name] = named
	}
	named[after] = struct{}{}
	cs.reconcileSecret(after)
}

// reconcileSecret starts to read the content of a mentioned Secret, and evicts that of an unmentioned one. The caller holds the
// lock.
func (cs *clusterState) reconcileSecret(u *decodedObject) {
	c := u.content
	readsAll := c.query.source.options.AllSecrets || cs.mentions.computing > 0
	mayBeComputed := readsAll && c.isSecret()
	if !mayBeComputed && cs.mentions.counts[c.name] == 0 {
		for _, o := range u.objects {
			cs.release(o)
		}
		delete(cs.diagnosed, u)
		delete(cs.mentions.reading, u)
		u.objects, u.diagnostics, c.readVersion = nil, nil, ""
		cs.recount(c, nil)
		return
	}
	if _, inFlight := cs.mentions.reading[u]; inFlight || c.readVersion == u.version {
		return
	}
	cs.mentions.reading[u] = time.Now()
	if s := c.query.source; c.query.context.Err() == nil { // A report to Mentions can arrive after Run has returned.
		s.running.Go(func() { s.readSecret(u) })
	}
}

// readSecret retries reading a Secret until it succeeds or the content is no longer needed.
func (s *Source) readSecret(u *decodedObject) {
	c, cs := u.content, s.state
	for pause := 50 * time.Millisecond; ; pause = min(2*pause, 10*time.Second) {
		cs.mu.Lock()
		ctx := c.query.context
		_, wanted := cs.mentions.reading[u]
		cs.mu.Unlock()
		if !wanted || ctx.Err() != nil {
			return
		}
		s.getSlots <- struct{}{}
		request, cancel := context.WithTimeout(ctx, requestTimeout)
		o, err := s.client.Resource(c.query.resource).Namespace(c.namespace).Get(request, c.name, metav1.GetOptions{})
		cancel()
		<-s.getSlots
		if err == nil {
			readVersion := o.GetResourceVersion()
			cs.storeSecret(u, decodeContent(o), readVersion)
			s.notify()
			return
		}
		// A 404 is retried too. If the Secret was deleted, the watch reports that and ends this loop.
		wait := unlimited
		if apierrors.IsForbidden(err) && s.started.Load() {
			wait = confirmedWait
		} else if apierrors.IsForbidden(err) {
			wait = s.waitAfterDenial(ctx, "get", c.query.resource, c.namespace, c.name)
		}
		cs.mu.Lock()
		c.failure = c.failure.continued(err)
		c.limit(wait, s.notify)
		if c.isDeniedByBinding() {
			s.notify()
		}
		cs.mu.Unlock()
		delay.Sleep(ctx, pause)
	}
}

// storeSecret replaces a Secret's content, unless the read has been canceled.
func (cs *clusterState) storeSecret(u, read *decodedObject, readVersion string) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if _, wanted := cs.mentions.reading[u]; !wanted {
		return
	}
	delete(cs.mentions.reading, u)
	u.content.readVersion = readVersion
	before := &decodedObject{objects: u.objects, diagnostics: u.diagnostics}
	delete(cs.diagnosed, u)
	cs.replace(before, read)
	delete(cs.diagnosed, read)
	u.objects, u.diagnostics = read.objects, read.diagnostics
	if len(u.diagnostics) > 0 {
		cs.diagnosed[u] = struct{}{}
	}
	cs.recount(u.content, u.objects)
}

// secretsSettled reports whether the first snapshot, or the first with the kinds of Also, need not wait for any Secret's content.
func (cs *clusterState) secretsSettled() bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for u := range cs.mentions.reading {
		if u.content.isAwaited() && !u.content.expired() {
			return false
		}
	}
	return true
}

// maxSecretWaits limits the whole wait of one snapshot, in units of Options.Patience. Slow reads can overlap without end.
const maxSecretWaits = 3

// snapshotOrWait is like snapshot, unless that must wait for Secrets, which it has done since waitingSince. Both steps share one
// lock, because an edit between them would reach the snapshot without its Secret, and close its routes.
func (cs *clusterState) snapshotOrWait(patience time.Duration, waitingSince time.Time) (s *snapshot.Snapshot, changed bool, wait time.Duration) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	wait = min(cs.secretWait(patience), maxSecretWaits*patience-time.Since(waitingSince))
	if wait > 0 {
		return nil, false, wait
	}
	s, changed = cs.advance()
	return s, changed, 0
}

// secretWait returns how much longer the next snapshot should wait for Secrets that have never been read. The wait for each ends
// limit after its read started. The caller holds the lock.
func (cs *clusterState) secretWait(limit time.Duration) time.Duration {
	longest := time.Duration(0)
	for u, since := range cs.mentions.reading {
		if u.content.isAwaited() {
			longest = max(longest, limit-time.Since(since))
		}
	}
	return longest
}
