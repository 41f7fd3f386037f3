package kube

import (
	"context"
	"fmt"
	"strings"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/secretreach"
)

// listBound reads the Secrets of the bound namespaces. It cannot tell whether a binding names Chancery's ServiceAccount, because
// it runs with the rights of a user.
func (l *lister) listBound(ctx context.Context) error {
	if !l.followsBindings() {
		return nil
	}
	secrets := &servedKind{resource: boundSecrets, version: boundSecrets.versions[0]}
	bound, err := l.boundNamespaces(ctx, "")
	if apierrors.IsForbidden(err) {
		return l.listPossiblyBound(ctx, secrets)
	}
	if err != nil {
		return err
	}
	l.recordReach("", secretreach.Unbound)
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(8)
	for _, namespace := range bound {
		if namespace != l.options.SecretNamespace {
			l.recordReach(namespace, secretreach.Bound)
			g.Go(func() error { return l.unlessHidden(secrets, l.list(ctx, secrets, namespace)) })
		}
	}
	return g.Wait()
}

// listPossiblyBound is listBound for a user who may not list all bindings. A namespace whose binding is hidden may have one.
func (l *lister) listPossiblyBound(ctx context.Context, secrets *servedKind) error {
	for namespace := range strings.FieldsSeq(l.options.Fallback) {
		switch bound, err := l.boundNamespaces(ctx, namespace); {
		case apierrors.IsForbidden(err):
		case err != nil:
			return err
		case len(bound) == 0:
			l.recordReach(namespace, secretreach.Unbound)
		}
	}
	return l.kind(ctx, secrets)
}

// boundNamespaces returns the namespaces that have the binding, among one namespace or with "" among all.
func (l *lister) boundNamespaces(ctx context.Context, among string) (bound []string, err error) {
	client := l.metadata.Resource(roleBindings.version(roleBindings.versions[0])).Namespace(among)
	list, err := client.List(ctx, metav1.ListOptions{FieldSelector: "metadata.name=" + l.options.SecretBinding})
	if err != nil {
		return nil, fmt.Errorf("listing the RoleBindings named %s: %w", l.options.SecretBinding, err)
	}
	for i := range list.Items {
		bound = append(bound, list.Items[i].Namespace)
	}
	return bound, nil
}

func (l *lister) recordReach(namespace string, state secretreach.State) {
	l.state.mu.Lock()
	defer l.state.mu.Unlock()
	l.state.add(&decodedObject{objects: []*snapshot.Object{secretreach.Record(namespace, l.options.SecretBinding, state)}})
}
