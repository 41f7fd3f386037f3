package input

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/input/render"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/snapshot/memo"
	"github.com/chancery-gateway/chancery/translators/frontend/ingress"
)

// This file replaces the hosts that are invalid on both sides of a review, such as "wiki." or "$HOST". A pipeline completes them, and
// without a valid host, no request would show that the route's guard is gone.

func (r *Revision) hasAssumedHost(host string) bool { return slices.Contains(r.assumedHosts, host) }

// restoreEditedHosts reads the base again if it has a stand-in for a host that the change fixes or removes.
func restoreEditedHosts(ctx context.Context, all []*Revision) error {
	isEdited := func(host string) bool { return !all[1].hasAssumedHost(host) }
	if len(all) != 2 || !slices.ContainsFunc(all[0].assumedHosts, isEdited) {
		return nil
	}
	o := all[0].options
	o.assumesHost = all[1].hasAssumedHost
	base, _, err := o.load(ctx, all[0].Paths)
	if err == nil {
		base.all, all[0] = all, base
	}
	return err
}

// replaceInvalidHosts edits an Ingress or an object of Gateway API, and adds its stand-ins to written.
func (r *Revision) replaceInvalidHosts(d *manifest.Document, written render.StandIns) {
	if r.options.assumesHost == nil {
		return
	}
	kind := document.HeaderOf(*d).GroupKind()
	if kind != ingress.Kind && kind.Group != api.KindGateway.Group {
		return
	}
	if hasOnlyValidHosts(d.JSON) {
		return
	}
	doc := plain.Decode(d.JSON)
	var replaced []string
	replace := func(value any) any {
		host, isText := value.(string)
		// An Ingress can have upper case, and is for all hosts without one.
		isLenient := kind == ingress.Kind && isValidHost(strings.ToLower(cmp.Or(host, "*")))
		if !isText || isLenient || isValidHost(host) || !r.options.assumesHost(host) {
			return value
		}
		replaced = append(replaced, host)
		return r.standInHost(host, written)
	}
	replaceHosts(doc, replace)
	if replaced == nil {
		return
	}
	d.JSON = document.Encode(doc)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.assumedHosts = append(r.assumedHosts, replaced...)
}

// replaceHosts is plain.Replace for the hosts of an Ingress or of an object of Gateway API.
func replaceHosts(doc plain.Object, with func(any) any) {
	for _, path := range []string{"spec.rules.host", "spec.tls.hosts", "spec.hostnames", "spec.listeners.hostname"} {
		plain.Replace(doc, path, with)
	}
}

var validHosts memo.Table[bool]

// hasOnlyValidHosts lets the second side of a review skip the decoding of an equal document.
func hasOnlyValidHosts(doc []byte) bool {
	return validHosts.Get(doc, func() bool {
		var object plain.Object
		areValid := json.Unmarshal(doc, &object) == nil // The caller's slower decoder accepts more.
		replaceHosts(object, func(value any) any {
			if host, isText := value.(string); isText && !isValidHost(host) {
				areValid = false
			}
			return value
		})
		return areValid
	})
}

func isValidHost(host string) bool {
	return host == "*" || len(validation.IsDNS1123Subdomain(strings.TrimPrefix(host, "*."))) == 0
}

// standInHost treats each invalid label as a variable, so that "wiki.$DOMAIN" still matches "*.$DOMAIN".
func (r *Revision) standInHost(host string, written render.StandIns) string {
	labels := strings.Split(host, ".")
	for i, label := range labels {
		if isValidHost(label) {
			continue
		}
		name, isVariable := strings.CutPrefix(cmp.Or(label, "$UNSET"), "$")
		if !isVariable || !isValidHost(render.StandIn(name)) {
			name = "HOST_" + plain.Digest(label)[:6]
		}
		labels[i] = r.options.Vars[name]
		if labels[i] == "" {
			labels[i] = render.StandIn(name)
			written[labels[i]] = name
		}
	}
	return strings.Join(labels, ".")
}
