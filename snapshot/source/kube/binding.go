package kube

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/delay"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
)

// A namespace is "bound" if it has the RoleBinding of Options.SecretBinding. One query finds these bindings, and each starts a query
// for the Secrets of its namespace. Any team can write a wrong binding, so a 403 for such a query never counts for the whole kind.

// roleBindings is not in resources, because a Wasm module may read all RoleBindings at the same time. RBAC can limit a list to one
// name, if the request selects that name.
var roleBindings = &Resource{Group: "rbac.authorization.k8s.io", Kind: "RoleBinding", Name: "rolebindings", versions: []string{"v1"},
	unlabelled: true, metadataOnly: true}

// boundSecrets are the Secrets of a bound namespace. A watch for each of secretTypes would triple the load on the API server, and a
// field selector has no "or". The selector therefore excludes the other well-known types, and decodeContent drops the rest.
var boundSecrets = &Resource{Kind: "Secret", Name: "secrets", versions: []string{"v1"}, metadataOnly: true,
	fields: []string{"type!=helm.sh/release.v1,type!=kubernetes.io/service-account-token,type!=kubernetes.io/dockercfg," +
		"type!=kubernetes.io/dockerconfigjson,type!=kubernetes.io/basic-auth,type!=kubernetes.io/ssh-auth"}}

// reviewDelays are the pauses between the access reviews after the edit of a binding. The authorizer can see the edit later than
// the watch does.
var reviewDelays = []time.Duration{100 * time.Millisecond, time.Second, 5 * time.Second}

var codeBindingDenied = snapshot.Notice.Code("CH-KUBE-031", "A namespace's Secrets cannot be followed",
	"With certs-single-namespace, a namespace has the RoleBinding for its Secrets, but the API server denies a request for them. "+
		"The Secrets that were read stay active until a restart, and their changes may have no effect. Other namespaces are not affected.",
	"Bind a role that allows get, list and watch on secrets, such as the chart's ClusterRole with the name of the RoleBinding.")

// secretBinding is one version of a namespace's RoleBinding.
type secretBinding struct {
	// query has found the binding.
	query     *query
	namespace string
}

// followsBindings reports whether the source reads the Secrets of bound namespaces.
func (s *Source) followsBindings() bool {
	return s.options.SecretBinding != "" && s.options.SecretNamespace != "" && s.options.Namespace == ""
}

// watchBindings starts the query for the bindings. The first snapshot waits for it, or a restart would drop certificates.
func (s *Source) watchBindings(ctx context.Context) {
	if !s.followsBindings() {
		return
	}
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	q := s.newQuery(roleBindings, "metadata.name="+s.options.SecretBinding)
	q.recordReach(secretreach.Unlisted) // Snapshots have this record only if they stop waiting for the list.
	s.startQuery(ctx, q)
}

func (s *Source) newQuery(r *Resource, fields string) *query {
	return &query{source: s, kind: r, resource: r.version(r.versions[0]), fields: fields, objects: map[string]*decodedObject{}}
}

// recordReach replaces the query's record in the snapshots. The caller holds clusterState.mu.
func (q *query) recordReach(state secretreach.State) {
	record := secretreach.Record(q.boundNamespace, q.source.options.SecretBinding, state)
	next := &decodedObject{objects: []*snapshot.Object{record}}
	q.source.state.replace(q.record, next)
	q.record = next
	q.source.notify()
}

// replaceBinding starts or stops the query of a namespace. before or after may be nil. The caller holds cs.mu.
func (cs *clusterState) replaceBinding(before, after *decodedObject) {
	if after == nil {
		// Revoking a right ends no open watch.
		cs.unbind(before.binding.namespace)
		return
	}
	b := after.binding
	s := b.query.source
	switch current := cs.bound[b.namespace]; {
	case b.namespace == s.options.SecretNamespace: // Its Secrets are always read.
	case current == nil:
		b.restart(false)
	case !current.synced: // The edit may be the fix, which should not wait for the backoff.
		b.restart(current.isDenied)
	default:
		s.running.Go(func() { b.review(current) })
	}
}

// restart replaces the query of the binding's namespace with one that has no Secrets yet. The caller holds clusterState.mu.
func (b *secretBinding) restart(isDenied bool) {
	s := b.query.source
	s.state.unbind(b.namespace)
	q := s.newQuery(boundSecrets, boundSecrets.fields[0])
	q.boundNamespace = b.namespace
	if isDenied {
		q.markDenied()
	}
	s.state.bound[b.namespace] = q
	s.startQuery(b.query.context, q)
}

// unbind stops the query of a namespace, if it has one, and evicts its Secrets. The caller holds cs.mu.
func (cs *clusterState) unbind(namespace string) {
	q := cs.bound[namespace]
	if q == nil {
		return
	}
	cs.dropQuery(q)
	cs.replace(q.record, nil)
	delete(cs.bound, namespace)
}

// review evicts the Secrets of q if the edit of the binding has revoked the access, for example by removing the subject.
func (b *secretBinding) review(q *query) {
	s := q.source
	for pending := reviewDelays; len(pending) > 0 && q.context.Err() == nil; {
		delay.Sleep(q.context, pending[0])
		allowed, err := s.isAllowed(q.context, "list", q.resource, b.namespace, "")
		if err == nil && !allowed {
			s.state.mu.Lock()
			if q.cancel != nil {
				b.restart(true)
			}
			s.state.mu.Unlock()
			return
		}
		if err == nil || len(pending) > 1 { // The last review repeats until it has a result.
			pending = pending[1:]
		}
	}
}

// isBoundDenial reports whether err is a 403 for the Secrets of a bound namespace.
func (q *query) isBoundDenial(err error) bool {
	return q.kind == boundSecrets && apierrors.IsForbidden(err)
}

// recordBoundDenial records a 403 for a bound namespace. Secrets that have been listed stay, as the objects of any kind do. The
// deletion of the ClusterRole would otherwise remove the certificates of all teams.
func (q *query) recordBoundDenial(ctx context.Context, err error) {
	cs := q.source.state
	cs.mu.Lock()
	q.failure = q.failure.continued(err)
	q.interruptedAt = time.Time{} // After an outage, snapshots must not wait for this watch.
	isSettled := q.settled()
	cs.mu.Unlock()
	if isSettled {
		return
	}
	// If the review fails too, the 403 is the only result.
	if allowed, _ := q.source.isAllowed(ctx, "list", q.resource, q.boundNamespace, ""); allowed {
		return // The binding is new, and the next attempt succeeds.
	}
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if q.cancel != nil {
		q.markDenied()
	}
}

// markDenied ends the wait for a bound namespace. The caller holds clusterState.mu.
func (q *query) markDenied() {
	q.isDenied = true
	q.recordReach(secretreach.Denied)
}

// isDeniedByBinding reports whether a binding allows listing the Secret, but not reading it.
func (c *secretContent) isDeniedByBinding() bool {
	return c.failure != nil && c.query.isBoundDenial(c.failure.err)
}

// bindingWarnings reports the bound namespaces whose Secrets were listed, but are denied now. The caller holds cs.mu.
func (cs *clusterState) bindingWarnings() (found []snapshot.Diagnostic) {
	denied := map[*query]bool{}
	add := func(q *query, f *failure) {
		if q.synced && f.age() >= staleAfter && q.isBoundDenial(f.err) {
			denied[q] = true
		}
	}
	for _, q := range cs.bound {
		add(q, q.failure)
	}
	for u := range cs.mentions.reading {
		add(u.content.query, u.content.failure)
	}
	for q := range denied {
		binding := snapshot.Ref{Group: roleBindings.Group, Kind: roleBindings.Kind, Namespace: q.boundNamespace, Name: q.source.options.SecretBinding}
		message := fmt.Sprintf("the API server denies requests for the Secrets of namespace %s; their last known state stays active", q.boundNamespace)
		found = append(found, snapshot.Diagnostic{Severity: snapshot.Warning, Code: codeBindingDenied, Object: binding,
			Message: message, Help: codeBindingDenied.Cure})
	}
	return found
}

// decodeContent decodes a Secret or ConfigMap. The result is empty for a Secret that a cluster-wide watch would not select.
func decodeContent(whole *unstructured.Unstructured) *decodedObject {
	secretType, _ := whole.Object["type"].(string)
	if whole.GetKind() == snapshot.KindSecret.Kind && !slices.Contains(secretTypes, "type="+secretType) {
		return &decodedObject{version: whole.GetResourceVersion()}
	}
	return decode(whole, false)
}
