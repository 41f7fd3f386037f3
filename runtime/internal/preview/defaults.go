package preview

import (
	"cmp"
	"fmt"

	"github.com/chancery-gateway/chancery/runtime/internal/input"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// uncheckedDefaults returns a gap for each edit of a ConfigMap chancery-defaults that can weaken guards, but applies to no route of
// the input. Edits of telemetry need no routes.
func (c *Comparison) uncheckedDefaults() (gaps []input.Gap) {
	if !c.now.Input.MayExist(refTo(api.KindHTTPRoute, "", "")) {
		return nil
	}
	for _, change := range c.changes {
		o := cmp.Or(change.New, change.Old)
		if o.GroupKind() != snapshot.KindConfigMap || o.Name != api.DefaultsName {
			continue
		}
		oldClient, oldServer := guardingDefaults(change.Old)
		client, server := guardingDefaults(change.New)
		editsClient := plain.Digest(oldClient) != plain.Digest(client)
		editsServer := oldServer != nil && plain.Digest(oldServer) != plain.Digest(server)
		reason, help := "it applies to no route of the input", routelessHelp(o)
		switch own := c.now.coverage.options.Namespace; {
		case !editsClient && !editsServer:
			continue
		case o.Namespace != own:
			reason, help = "Chancery's namespace is "+own, "if Chancery runs in "+o.Namespace+", pass --namespace "+o.Namespace
		case len(c.now.coverage.checked) == 0:
		case !editsClient, usageOf(c.now.Result).hasEmissaryRoutes:
			continue
		}
		gaps = append(gaps, c.now.gapOf(o, o.About(snapshot.Warning, codeUnserved, "", "the edit is not checked, because "+reason, help)))
	}
	return gaps
}

// guardingDefaults returns the client settings and the rate limit server of the ConfigMap, which may be nil.
func guardingDefaults(o *snapshot.Object) (client, server any) {
	if o == nil {
		return nil, nil
	}
	// The compiler reports invalid YAML.
	data := o.Spec.(*snapshot.ConfigMap).Data
	var settings, defaults map[string]any
	_ = manifest.DecodeSettings(data[api.KeyClientSettings], &settings)
	_ = manifest.DecodeSettings(data[api.KeyDefaults], &defaults)
	if len(settings) > 0 {
		client = fmt.Sprint(settings) // JSON cannot hold the numeric keys of ports.
	}
	return client, defaults["rateLimitServer"]
}

// mayLackDefaults reports whether the installation can have a ConfigMap chancery-defaults that is not in the input.
func (r *Result) mayLackDefaults() bool {
	ref := refTo(snapshot.KindConfigMap, r.coverage.options.Namespace, api.DefaultsName)
	o := r.get(ref)
	isUnread := o == nil || o.Assumed // A TenantReport supplies only client settings.
	return isUnread && r.Input.MayExist(ref)
}
