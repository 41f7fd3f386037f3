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

	"github.com/chancery-gateway/chancery/runtime/internal/system/problem"
	"github.com/chancery-gateway/chancery/snapshot"
)

// This file writes the CA bundle and the secret path into the webhook configurations.

const (
	fieldManager   = "chancery"
	validatingKind = "ValidatingWebhookConfiguration"
	mutatingKind   = "MutatingWebhookConfiguration"
)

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
	validating, validatingErr := s.updateConfiguration(ctx, validatingKind, Path, now)
	mutating, mutatingErr := s.updateConfiguration(ctx, mutatingKind, MutationPath, now)
	if err := errors.Join(validatingErr, mutatingErr); err != nil {
		return err
	}
	s.warnings.Store(new(append(validating, mutating...)))
	s.published = s.Authority.Bundle()
	s.tokens.evictReplaced(now)
	return nil
}

// updateConfiguration gives each webhook of a configuration the CA bundle, and a current token below the path base. It returns
// a warning for each reason why reviews do not arrive.
func (s *Server) updateConfiguration(ctx context.Context, kind, base string, now time.Time) (warnings []snapshot.Diagnostic, err error) {
	client := s.Authority.Client.Resource(admissionv1.SchemeGroupVersion.WithResource(strings.ToLower(kind) + "s"))
	o, err := client.Get(ctx, s.Configuration, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		if kind == validatingKind { // An installation without mutating policies needs no other.
			warnings = append(warnings, problem.NoReviews("its "+kind+" "+s.Configuration+" does not exist"))
		}
		return warnings, nil
	}
	if err != nil {
		return nil, err
	}
	var stored configuration
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &stored); err != nil {
		return nil, err
	}
	var changes []operation
	var replaced []string
	for i, hook := range stored.Webhooks {
		pointer := fmt.Sprintf("/webhooks/%d/clientConfig", i)
		if bundle := s.Authority.Bundle(); !bytes.Equal(hook.ClientConfig.CABundle, bundle) {
			changes = append(changes, operation{"add", pointer + "/caBundle", bundle})
		}
		field, origin, path := splitAddress(hook.ClientConfig)
		name := hook.Name + " of " + kind + " " + s.Configuration
		// An older manifest leaves the path base behind. Replacing it only once avoids a loop with a tool that keeps writing it.
		isLeftOver := path == base && !slices.Contains(s.replacedPaths, name)
		switch {
		case isLeftOver:
			replaced = append(replaced, name)
		case isFixed(path, base):
			warnings = append(warnings, problem.NoReviews("the clientConfig of "+name+" has a fixed path"))
			continue
		case !s.needsToken(path, base, now):
			continue
		}
		changes = append(changes, operation{"add", pointer + field, origin + base + "/" + s.tokens.issue(now)})
	}
	if len(changes) > 0 {
		if o, err = patch(ctx, client, o, changes...); err != nil {
			return nil, err
		}
	}
	s.replacedPaths = append(s.replacedPaths, replaced...)
	return warnings, disown(ctx, client, o)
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

func isOmitted(path string) bool { return path == "" || path == "/" }

// isFixed reports whether a path is not one that Chancery has written.
func isFixed(path, base string) bool {
	token, hasBase := strings.CutPrefix(path, base+"/")
	hasToken := hasBase && token != ""
	return !isOmitted(path) && !hasToken
}

// needsToken reports whether a path that is not fixed must be written now. It records the token that the path has.
func (s *Server) needsToken(path, base string, now time.Time) bool {
	if isOmitted(path) {
		return true
	}
	token := strings.TrimPrefix(path, base+"/")
	s.tokens.noteStored(token, now)
	_, isCurrent := issueTime(token, now)
	// Just after a change of the CA, another replica may not know the key that would sign the token.
	isKeyShared := bytes.Equal(s.published, s.Authority.Bundle())
	return !isCurrent && isKeyShared
}

// Warnings returns the reasons why the API server sends no reviews, as of the last successful check of the configurations.
func (s *Server) Warnings() []snapshot.Diagnostic {
	if warnings := s.warnings.Load(); warnings != nil {
		return *warnings
	}
	return nil
}

// disown removes Chancery from the managed fields. Otherwise a server-side apply that sets the path would fail with a conflict,
// and stop the rest of its sync. A field without an owner survives an apply that omits it.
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
