package plan

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file describes the structures of the IR whose shape differs from the fields that users write.

// defaultCallMillis is the timeout of an ir.Service that has none.
const defaultCallMillis = 5000

const skipVerifyField = "insecureSkipVerify"

func (c *collector) structure(p place, value any) {
	switch v := value.(type) {
	case ir.HeaderChanges:
		c.headerChanges(p, v)
	case ir.Fraction:
		c.add(p, percent(v.Numerator, uint64(v.Denominator)))
	case ir.SecretRef:
		c.secretRef(p, v)
	case ir.ErrorResponses:
		c.errorPages(p, v.Rules)
	case ir.Service:
		c.service(p, v)
	case ir.ExternalAuth:
		protocol := "http"
		if v.Service.GRPC {
			protocol = "grpc"
		}
		v.Service.GRPC = false
		c.service(p.named(protocol), v.Service)
		c.members(p, v)
	case ir.AuthorizationRule:
		c.members(p, v)
		for i, h := range v.Headers { // The value of a header can be a token.
			at := p.named("headers").element(i)
			c.add(at.named("name"), h.Name)
			c.value(at.below(field{name: "values", form: hidden}), h.Values)
			c.value(at.below(field{name: "suffixes", form: hidden}), h.Suffixes)
		}
	case ir.RateLimitRoute:
		c.descriptors(p, v.Descriptors)
	case ir.RateLimitAction:
		c.descriptorEntry(p, v)
	case ir.CORS:
		v.Origins = slices.Clone(v.Origins)
		for _, pattern := range v.OriginRegex {
			v.Origins = append(v.Origins, wildcardOrigin(pattern))
		}
		c.members(p, v)
	case ir.RetryPolicy:
		v.NumRetries = cmp.Or(v.NumRetries, new(uint32(1))) // Envoy's default
		c.members(p, v)
	case ir.Mirror:
		v.Fraction = cmp.Or(v.Fraction, &ir.Fraction{Numerator: 100, Denominator: 100})
		c.members(p.from(v.Origins), v)
	case ir.UpstreamTLS:
		if v.Validation == "" {
			c.add(p.below(field{name: skipVerifyField, effect: Exemption}), "true")
		}
		c.members(p, v)
	case ir.CustomFilter:
		if v.ResponseOnly && !v.Guard { // such as the error pages of custom-http-errors
			p.effect = NoEffect
		}
		c.members(p, v)
	case ir.HTTPChain:
		c.members(p, v)
		for _, f := range v.Filters {
			c.filter(p.from(f.Origins), f.Name, f.Config)
		}
	case ir.HTTPSettings:
		p.origin.isGlobal = true
		c.members(p, v)
	case ir.AccessLog:
		c.members(p.from(v.Origins), v)
	case ir.Tracing:
		c.members(p.from(v.Origins), v)
	default:
		c.members(p, v)
	}
}

// itemText returns the text of a list's element, unless that needs several settings.
func itemText(item any) (text string, isItem bool) {
	switch v := item.(type) {
	case ir.AddressRange:
		text = v.Prefix + "/" + strconv.Itoa(int(v.Bits))
		if v.Peer {
			text += " (peer)"
		}
		return text, true
	case ir.StatusRange:
		if v.To == v.From+1 {
			return fmt.Sprint(v.From), true
		}
		return fmt.Sprintf("%d-%d", v.From, v.To-1), true
	case ir.Target:
		return net.JoinHostPort(v.Host, fmt.Sprint(v.Port)), true
	case ir.Origin:
		return v.String(), true
	}
	if reflect.TypeOf(item).Kind() == reflect.Struct {
		return "", false
	}
	return fmt.Sprint(item), true
}

func percent(part uint32, whole uint64) string {
	share := math.Round(1e6*float64(part)/float64(max(whole, 1))) / 1e4
	return strconv.FormatFloat(share, 'f', -1, 64) + "%"
}

// wildcardOrigin returns an origin such as "https://*.example.com" for its regular expression.
func wildcardOrigin(pattern string) string {
	return strings.NewReplacer(ir.OriginWildcard, "*", ir.OriginLabelWildcard, "*", `\.`, ".").Replace(pattern)
}

// IsCredentialInResponse reports whether reports must hide the value of a response header.
func IsCredentialInResponse(header string) bool {
	return slices.Contains([]string{"set-cookie", "authorization", "x-api-key"}, strings.ToLower(header))
}

// headerChanges gives each header a setting, because each can come from another policy.
func (c *collector) headerChanges(p place, changes ir.HeaderChanges) {
	var added []place
	values := map[string][]string{}
	for _, h := range changes.Add {
		if h.FromSecret() {
			c.secretRef(p.named("fromSecret."+h.Name+".secretRef"), h.SecretRef)
			continue
		}
		at := p.named("set." + strings.ToLower(h.Name))
		if h.Append {
			at = p.named("add." + strings.ToLower(h.Name))
		}
		isPublic := strings.HasSuffix(p.name, "responseHeaders") && !IsCredentialInResponse(h.Name)
		if !isPublic {
			at.form = hidden
		}
		if values[at.name] == nil {
			added = append(added, at)
		}
		values[at.name] = append(values[at.name], h.Value)
	}
	for _, at := range added {
		c.headerValue(at, strings.Join(values[at.name], ", "))
	}
	for _, name := range changes.Remove {
		// The compiler also removes a header that is set, in case its value turns out empty.
		if values[p.named("set."+strings.ToLower(name)).name] != nil {
			continue
		}
		at := p.named("remove")
		at.instance = strings.ToLower(name)
		c.add(at, at.instance).origin.field += "." + at.instance
	}
}

// headerValue shows a value as it is sent. The IR has Envoy's "%%" for a literal "%".
func (c *collector) headerValue(p place, value string) {
	literal := strings.ReplaceAll(value, "%%", "%")
	c.value(p, literal)
	if literal != value { // The text "%HOSTNAME%" differs from the variable.
		c.settings[len(c.settings)-1].original = value
	}
}

// descriptors numbers the descriptors of a global rate limit within their objects, so that one object's edit moves no other's.
func (c *collector) descriptors(p place, descriptors []ir.RateLimitDescriptor) {
	sources := cmp.Or(p.origin.route, &ir.Route{}).Sources
	recordedAt := func(at place, record ir.Source) place {
		at.origin.object = record.Object
		at.origin.at = record.At
		return at
	}
	counts := map[snapshot.Ref]int{}
	for i, descriptor := range descriptors {
		policy, isInherited := sources.Of(ir.DescriptorField(i))
		at := recordedAt(p.named("descriptors").element(counts[policy.Object]), policy)
		at.instance = policy.Object.String()
		at.identity = "descriptor"
		counts[policy.Object]++
		for j, action := range descriptor.Actions {
			entry := at.named("entries").element(j)
			if label, isLabel := sources.Of(ir.DefaultLabelField(j)); isLabel && !isInherited {
				entry = recordedAt(entry, label)
			}
			c.value(entry, action)
		}
	}
}

// descriptorEntry describes an entry of a global rate limit. Users select its kind by the field that they set.
func (c *collector) descriptorEntry(p place, entry ir.RateLimitAction) {
	switch entry.Kind {
	case ir.RateLimitGeneric, ir.RateLimitHeader: // The value or the header follows.
	case ir.RateLimitRemoteAddress:
		c.add(p.named("clientAddress"), "true")
	default: // Only the labels of a Mapping have the other kinds, under these names.
		c.add(p.named(string(entry.Kind)), "true")
	}
	c.members(p, entry)
}

// errorPages joins the rules that differ only in their status.
func (c *collector) errorPages(p place, rules []ir.ErrorResponse) {
	var pages []ir.ErrorResponse
	var codes [][]uint32
	for _, rule := range rules {
		status := rule.Status
		rule.Status = 0
		i := slices.IndexFunc(pages, func(page ir.ErrorResponse) bool { return reflect.DeepEqual(page, rule) })
		if i < 0 {
			i = len(pages)
			pages = append(pages, rule)
			codes = append(codes, nil)
		}
		codes[i] = append(codes[i], status)
	}
	for i, page := range pages {
		c.value(p.element(i).named("codes"), codes[i])
		c.members(p.element(i), page)
	}
}

// filter describes a filter of a chain, or its configuration for a route. config may be nil.
func (c *collector) filter(p place, name string, config any) {
	f := field{name: name[strings.LastIndex(name, ".")+1:]}
	if config == nil {
		c.add(p.named("filters").below(f), "true")
		return
	}
	v := reflect.Indirect(reflect.ValueOf(config))
	if known, ok := filterFields[v.Type().Name()]; ok {
		f = known
	}
	c.walk(p.below(f), v)
}

func (c *collector) service(p place, s ir.Service) {
	if s.URL == "" && s.Cluster != "" {
		c.add(p.named("backendRef"), backendName(c.cluster(s.Cluster), ""))
	}
	s.TimeoutMillis = cmp.Or(s.TimeoutMillis, defaultCallMillis)
	c.members(p, s)
	c.server(p, s.Cluster)
}

func (c *collector) secretRef(p place, ref ir.SecretRef) {
	c.add(p.named("name"), strings.TrimPrefix(ref.Namespace+"/"+ref.Name, "/"))
	if ref.Key != "" {
		c.add(p.named("key"), ref.Key)
	}
	c.secretContent(p, ref.ID(), snapshot.Ref{Kind: "Secret", Namespace: ref.Namespace, Name: ref.Name})
}

// secretContent adds a setting that changes with the content of one of the program's secrets. ShowValues does not apply to it.
func (c *collector) secretContent(p place, name string, source snapshot.Ref) {
	s := ir.Find(c.program.Secrets, name)
	if s == nil {
		return
	}
	if len(s.Sources) > 0 {
		source = s.Sources[0]
	}
	digest, isKnown := c.digests[s]
	if !isKnown {
		h := sha256.New()
		fmt.Fprintf(h, "%x %x %x %x %q %q %q", s.Certificate, s.Key, s.CA, s.CRL, s.CertificateFile, s.KeyFile, s.CAFile)
		for _, key := range slices.Sorted(maps.Keys(s.Data)) {
			fmt.Fprintf(h, " %q=%x", key, s.Data[key])
		}
		digest = string(h.Sum(nil))
		c.digests[s] = digest
	}
	p = p.named("content")
	p.origin.field = p.name
	if source != (snapshot.Ref{}) {
		p.origin = origin{describer: c.Describer, object: source}
	}
	c.settings = append(c.settings, Setting{Field: p.name, Instance: p.instance + name, Value: HiddenValue, Hidden: true, Effect: p.effect,
		original: digest, origin: p.origin})
}
