package kube

import (
	"bytes"
	"context"
	"slices"
	"sync"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
)

// maxElsewhere limits the Secrets that are read for one object from namespaces that it does not mention. A name such as "tls"
// can exist in every namespace.
const maxElsewhere = 16

// MissingFrom reads the Secrets that an object or its annotation mentions and that live lacks. A dry run of the object needs them.
// Secrets that cannot be read before ctx ends are omitted.
func (s *Source) MissingFrom(ctx context.Context, live *snapshot.Snapshot, o *snapshot.Object) []*snapshot.Object {
	embedded, _ := api.DecodeAnnotation(o)     // The dry run reports the errors.
	seen := map[snapshot.Ref]bool{o.Ref: true} // The stored version of a ConfigMap must not replace the reviewed one.
	missing := s.readNow(ctx, s.state.missingSecrets(live, append(embedded, o), seen))
	// The client settings in a ConfigMap can name the CAs of listeners.
	missing = append(missing, s.readNow(ctx, s.state.missingSecrets(live, missing, seen))...)
	if !s.state.mentions.computesNames(o) {
		return missing
	}
	// The dry run needs most of the review's time, and thousands of Secrets would use it up.
	ctx, cancel := context.WithTimeout(ctx, s.options.Patience/3)
	defer cancel()
	return append(missing, s.readNow(ctx, s.state.remainingSecrets(live, seen))...)
}

func (s *Source) readNow(ctx context.Context, secrets []*secretContent) []*snapshot.Object {
	read := make([][]*snapshot.Object, len(secrets))
	var requests sync.WaitGroup
	for i, c := range secrets {
		select {
		case s.getSlots <- struct{}{}:
		case <-ctx.Done():
			continue
		}
		requests.Go(func() {
			secret, err := s.client.Resource(c.query.resource).Namespace(c.namespace).Get(ctx, c.name, metav1.GetOptions{})
			<-s.getSlots
			if err == nil {
				read[i] = decodeContent(secret).objects
			}
		})
	}
	requests.Wait()
	return slices.Concat(read...)
}

// missingSecrets returns the Secrets that the objects can name and that are neither in live nor in seen. It adds them to seen.
func (cs *clusterState) missingSecrets(live *snapshot.Snapshot, objects []*snapshot.Object, seen map[snapshot.Ref]bool) (out []*secretContent) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	add := func(c *secretContent) { seen[c.ref()], out = true, append(out, c) }
	elsewhere := 0
	for _, o := range objects {
		text := o.Raw
		if kindsWithoutSecretRefs[o.Kind] {
			text = clientSettingsIn(o)
		}
		candidateNames(text, func(name string) {
			for u := range cs.mentions.secrets[name] {
				switch c := u.content; {
				case seen[c.ref()], !cs.isMissing(live, c.ref()):
				case bytes.Contains(o.Raw, []byte(c.namespace)): // Raw also has the object's own namespace.
					add(c)
				case elsewhere < maxElsewhere:
					elsewhere++
					add(c)
				}
			}
		})
	}
	return out
}

// remainingSecrets returns all Secrets that are neither in live nor in seen.
func (cs *clusterState) remainingSecrets(live *snapshot.Snapshot, seen map[snapshot.Ref]bool) (out []*secretContent) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, named := range cs.mentions.secrets {
		for u := range named {
			if c := u.content; c.isSecret() && !seen[c.ref()] && cs.isMissing(live, c.ref()) {
				out = append(out, c)
			}
		}
	}
	return out
}

// isMissing reports whether a Secret is absent from live although a snapshot may have it. The caller holds cs.mu.
func (cs *clusterState) isMissing(live *snapshot.Snapshot, r snapshot.Ref) bool {
	return live.Get(r.GroupKind(), r.Namespace, r.Name) == nil && !cs.leavesEarly(r.Namespace, r)
}
