package webhook

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

// This file writes the CA bundle and the secret path into the webhook configurations.

const fieldManager = "chancery"

// configuration has the fields that Chancery reads in both kinds of webhook configuration.
type configuration struct {
	Webhooks []struct {
		Name         string                          `json:"name"`
		ClientConfig admissionv1.WebhookClientConfig `json:"clientConfig"`
	} `json:"webhooks"`
}

// operation is an operation of a JSON patch.
type operation struct {
	Op    string `json:"op"`
	Path  string `json:"path"`
	Value any    `json:"value,omitempty"`
}

// refresh renews the certificates and the token, and updates both configurations.
func (s *Server) refresh(ctx context.Context) error {
	if err := s.Authority.Refresh(ctx); err != nil {
		return err
	}
	if err := s.tokens.deriveKey(s.Authority); err != nil {
		return err
	}
	now := s.Authority.now()
	err := errors.Join(
		s.updateConfiguration(ctx, "validatingwebhookconfigurations", Path, now),
		s.updateConfiguration(ctx, "mutatingwebhookconfigurations", MutationPath, now))
	if err != nil {
		return err
	}
	s.published = s.Authority.Bundle()
	s.tokens.evictReplaced(now)
	return nil
}

// updateConfiguration gives each webhook of a configuration the CA bundle, and a current token below the path base.
func (s *Server) updateConfiguration(ctx context.Context, resource, base string, now time.Time) error {
	client := s.Authority.Client.Resource(admissionv1.SchemeGroupVersion.WithResource(resource))
	o, err := client.Get(ctx, s.Configuration, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return err
	}
	var stored configuration
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &stored); err != nil {
		return err
	}
	var changes []operation
	for i, hook := range stored.Webhooks {
		pointer := fmt.Sprintf("/webhooks/%d/clientConfig", i)
		if bundle := s.Authority.Bundle(); !bytes.Equal(hook.ClientConfig.CABundle, bundle) {
			changes = append(changes, operation{"add", pointer + "/caBundle", bundle})
		}
		field, origin, path := splitAddress(hook.ClientConfig)
		if s.needsToken(hook.Name, path, base, now) {
			changes = append(changes, operation{"add", pointer + field, origin + base + "/" + s.tokens.issue(now)})
		}
	}
	if len(changes) > 0 {
		if o, err = patch(ctx, client, o, changes...); err != nil {
			return err
		}
	}
	return disown(ctx, client, o)
}

// splitAddress returns the field of clientConfig that has the webhook's path, the text before that path, and the path.
func splitAddress(c admissionv1.WebhookClientConfig) (field, origin, path string) {
	if c.Service == nil {
		u, _ := url.Parse(*c.URL) // The API server requires a Service or a valid URL.
		return "/url", "https://" + u.Host, u.Path
	}
	if c.Service.Path != nil {
		path = *c.Service.Path
	}
	return "/service/path", "", path
}

// needsToken reports whether a webhook's path must be written now. It records the token that the path has.
func (s *Server) needsToken(webhook, path, base string, now time.Time) bool {
	if path == "" || path == "/" {
		return true
	}
	token, hasToken := strings.CutPrefix(path, base+"/")
	if !hasToken || token == "" {
		// A rollback to 0.15.0 writes a fixed path while this pod still runs. The older pods would never repair a secret one.
		s.warnOfFixedPath(webhook)
		return false
	}
	s.tokens.noteStored(token, now)
	_, isCurrent := issueTime(token, now)
	// Just after a change of the CA, another replica may not know the key that would sign the token.
	isKeyShared := bytes.Equal(s.published, s.Authority.Bundle())
	return !isCurrent && isKeyShared
}

func (s *Server) warnOfFixedPath(webhook string) {
	if slices.Contains(s.fixedPaths, webhook) {
		return
	}
	s.fixedPaths = append(s.fixedPaths, webhook)
	s.Log.Error("the admission webhook gets no reviews, because its clientConfig has a fixed path; remove that path, and Chancery sets a secret one",
		"configuration", s.Configuration, "webhook", webhook)
}

// disown removes Chancery from the managed fields. Otherwise a server-side apply that sets the path, as Helm 4's rollback to
// 0.15.0 does, would fail with a conflict. A field without an owner survives an apply that omits it.
func disown(ctx context.Context, client dynamic.ResourceInterface, o *unstructured.Unstructured) error {
	i := slices.IndexFunc(o.GetManagedFields(), func(e metav1.ManagedFieldsEntry) bool { return e.Manager == fieldManager })
	if i < 0 {
		return nil
	}
	_, err := patch(ctx, client, o, operation{Op: "remove", Path: fmt.Sprint("/metadata/managedFields/", i)})
	return err
}

// patch applies the changes unless the object has changed since it was read.
func patch(ctx context.Context, client dynamic.ResourceInterface, o *unstructured.Unstructured, changes ...operation) (*unstructured.Unstructured, error) {
	isUnchanged := operation{"test", "/metadata/resourceVersion", o.GetResourceVersion()}
	text, err := json.Marshal(append([]operation{isUnchanged}, changes...))
	if err != nil {
		return nil, err
	}
	return client.Patch(ctx, o.GetName(), types.JSONPatchType, text, metav1.PatchOptions{FieldManager: fieldManager})
}
