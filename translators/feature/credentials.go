package feature

import (
	"cmp"
	"fmt"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/credentials"
	"github.com/chancery-gateway/chancery/translators/ir"
)

var codeAPIKeys = snapshot.Notice.Code("CH-ATTACH-016", "A translator's guard has an invalid API key",
	"A line of the Secret that the guard reads is invalid or looks miscopied. The other keys work.", "Correct the line that the message names.")

// readCredentials reads a Secret of the feature as a RoutePolicy does, and completes ref. It adds warnings to the fragments.
func readCredentials(f *ir.Feature, ref *ir.SecretRef, v *snapshot.View, into *ir.Fragments) (*ir.Secret, error) {
	if ref.Key == "" {
		ref.Key = defaultKey(f, ref, v)
	}
	secret, err := ReadSecret(*ref, v)
	if f.APIKey == nil {
		return secret, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w; the guard reads client:key lines from the entry %q", err, ref.Key)
	}
	secret.Data, err = credentials.ParseAPIKeys(secret.Data[ref.Key])
	if err == nil {
		return secret, nil
	}
	err = fmt.Errorf("the Secret %s/%s: %w", ref.Namespace, ref.Name, err)
	if len(secret.Data) == 0 {
		return nil, err
	}
	owner := cmp.Or(f.Origins...)
	o := cmp.Or(v.Get(owner.GroupKind(), owner.Namespace, owner.Name), &snapshot.Object{Ref: owner})
	into.Diagnostics = append(into.Diagnostics, o.About(snapshot.Warning, codeAPIKeys, f.At, err.Error(), codeAPIKeys.Cure))
	return secret, nil
}

// defaultKey returns the entry that a RoutePolicy reads for the same guard. ref points into f.
func defaultKey(f *ir.Feature, ref *ir.SecretRef, v *snapshot.View) string {
	switch {
	case f.APIKey != nil:
		return v1alpha1.KeyAPIKeys
	case f.BasicAuth != nil:
		if all, err := ReadSecret(*ref, v); err == nil && all.Data[v1alpha1.KeyHtpasswd] == nil {
			return "" // Each entry is a user. An unrelated entry is not a valid hash, so it admits no client.
		}
		return v1alpha1.KeyHtpasswd
	case f.OIDC != nil && ref == &f.OIDC.ClientSecret:
		return v1alpha1.KeyClientSecret
	case f.OIDC != nil && ref == f.OIDC.CookieSecret:
		return "" // A RoutePolicy has no such field.
	}
	return v1alpha1.KeyJWKS
}
