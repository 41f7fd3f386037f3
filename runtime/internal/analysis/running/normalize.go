package running

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/chancery-gateway/chancery/runtime/internal/analysis/envoyvalue"
	"github.com/chancery-gateway/chancery/runtime/internal/analysis/routetable"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// This file removes the differences between a dump and ads.json that one binary produces from one input.

// unknown replaces a value that a side cannot know. Its text names such values in the list of what was not compared.
type unknown string

const (
	// redacted equals any value that is present.
	redacted unknown = "values that Envoy redacts"
	// undiscovered equals any value. Commands never contact an issuer.
	undiscovered unknown = "discovered URLs"
	// closedByHistory stands for routes that only a pod can derive from its earlier objects, such as those of lost targets.
	closedByHistory unknown = "the 503 routes for deleted, renamed and rejected routes"
)

func (c *Config) unknownValue(kind unknown) unknown {
	c.unknown[kind] = true
	return kind
}

// cluster replaces the name of a cluster.
type cluster struct {
	name, backend string
	body          object
}

// resource returns a normalized resource, which the caller must not change.
func (c *Config) resource(typeURL, name string) object {
	id := resourceID{typeURL, name}
	if c.raw[id] == nil {
		c.missing = typeURL
	} else if c.normalized[id] == nil {
		c.normalized[id] = c.normalizeMessage(without(c.raw[id], "@type", "name"), envoyvalue.MessageOf(typeURL))
	}
	return c.normalized[id]
}

// clusterNamed returns the name itself for a cluster of the bootstrap.
func (c *Config) clusterNamed(name string) any {
	if known := c.clusters[name]; known != nil {
		return known
	}
	if c.raw[resourceID{ir.TypeCluster, name}] == nil && !strings.HasPrefix(name, "cluster_") {
		return name
	}
	found := &cluster{name: name}
	c.clusters[name] = found // A cluster refers to itself.
	found.body = c.resource(ir.TypeCluster, name)
	locality := first(listAt(found.body, "loadAssignment", "endpoints"))
	socket := valueAt(first(listAt(locality, "lbEndpoints")), "endpoint", "address", "socketAddress")
	found.backend = routetable.BackendName(&ir.Cluster{
		Name: name, EndpointSet: textAt(found.body, "edsClusterConfig", "serviceName"),
		Host: textAt(socket, "address"), Port: uint32(numberAt(socket, "portValue")),
	})
	return found
}

// normalizeMessage returns a copy with the JSON names of the fields. A dump has their protobuf names.
func (c *Config) normalizeMessage(members object, message protoreflect.MessageDescriptor) object {
	if message.FullName() == "google.protobuf.Any" {
		message = envoyvalue.MessageOf(textAt(members, "@type"))
	}
	if message == nil || message.FullName().Parent() == "google.protobuf" {
		return members
	}
	out := make(object, len(members))
	for key, value := range members {
		f := message.Fields().ByJSONName(key)
		if f == nil {
			f = message.Fields().ByTextName(key)
		}
		if f == nil {
			out[key] = value
		} else {
			out[f.JSONName()] = c.normalizeField(value, f)
		}
	}
	c.removeNoise(out, message.Name())
	return out
}

func (c *Config) normalizeField(value any, f protoreflect.FieldDescriptor) any {
	switch value := value.(type) {
	case []any:
		for i, element := range value {
			value[i] = c.normalizeField(element, f)
		}
	case object:
		if f.IsMap() {
			for key, entry := range value {
				value[key] = c.normalizeField(entry, f.MapValue())
			}
		} else if f.Message() != nil {
			return c.normalizeMessage(value, f.Message())
		}
	case string:
		if value == "[redacted]" || value == "W3JlZGFjdGVkXQ==" { // The second is for bytes.
			return c.unknownValue(redacted)
		}
		if namesCluster(f) {
			return c.clusterNamed(value)
		}
	}
	return value
}

func namesCluster(f protoreflect.FieldDescriptor) bool {
	switch f.Name() {
	case "cluster", "clusters", "cluster_name", "collector_cluster":
		return true
	case "name":
		return f.Parent().Name() == "ClusterWeight"
	}
	return false
}

// removeNoise edits a message whose members are already normalized.
func (c *Config) removeNoise(m object, message protoreflect.Name) {
	switch message {
	case "Cluster":
		removeFence(m)
	case "ClusterLoadAssignment":
		delete(m, "clusterName")
	case "TypedStruct": // Envoy converts the value to its type and back, and then writes protobuf names.
		if inner := envoyvalue.MessageOf(textAt(m, "typeUrl")); inner != nil && objectAt(m, "value") != nil {
			m["value"] = c.normalizeMessage(objectAt(m, "value"), inner)
		}
	case "TypedExtensionConfig":
		if name := textAt(m, "name"); strings.HasPrefix(name, featurePrefix) {
			c.recordIDs(name)
		}
	case "FilterStateValue":
		if textAt(m, "objectKey") == guardsMark {
			c.recordIDs(markValue(m))
		}
	case "LocalRateLimitDescriptor":
		c.recordIDs(limitOfDescriptor(m))
	case "JwtAuthentication":
		c.normalizeProviders(m)
	case "OAuth2Config":
		c.forgetDiscoveredURLs(m)
	case "Lua":
		normalizeLoginScript(m)
	}
}

var endSessionInScript = regexp.MustCompile(`\["end_session"\] = "[^"]*"`)

// normalizeLoginScript removes the script's copy of the login's endSessionEndpoint, which can be a discovered URL.
func normalizeLoginScript(filter object) {
	if textAt(filter, "sharedVmId") == "chancery.oidc" {
		delete(objectAt(filter, "filterContext"), "end_session")
		return
	}
	// Before Envoy 1.40, the settings are part of the script. It stays decoded, so that withoutIDs finds the guard's ID in it.
	source := objectAt(filter, "defaultSourceCode")
	script, err := base64.StdEncoding.DecodeString(textAt(source, "inlineBytes"))
	if err == nil && bytes.HasPrefix(script, []byte("local filter_context = ")) {
		source["inlineBytes"] = endSessionInScript.ReplaceAllString(string(script), "")
	}
}

// removeFence removes the socket options that a gateway adds to the clusters of tenants. See package fence.
func removeFence(cluster object) {
	bind := objectAt(cluster, "upstreamBindConfig")
	if bind == nil {
		return
	}
	options := slices.DeleteFunc(listAt(bind, "socketOptions"), func(option any) bool {
		description := textAt(option, "description")
		return description == "IP_TTL" || description == "TCP_MAXSEG"
	})
	bind["socketOptions"] = options
	if len(options) == 0 {
		delete(bind, "socketOptions")
	}
	if len(bind) == 0 {
		delete(cluster, "upstreamBindConfig")
	}
}

// normalizeProviders puts the sources of remote keys back in place of the fetched keys, and numbers the providers, whose names are hashes.
func (c *Config) normalizeProviders(filter object) {
	providers := objectAt(filter, "providers")
	for name := range providers {
		provider := objectAt(providers, name)
		if source := objectAt(providers, name+"/chancery.remote"); source != nil && provider != nil {
			delete(provider, "localJwks")
			maps.Copy(provider, source)
			delete(providers, name+"/chancery.remote")
		}
		delete(objectAt(provider, "remoteJwks"), "asyncFetch") // Only files have it.
		if awaitsDiscovery(provider) {
			delete(provider, "localJwks")
			provider["remoteJwks"] = c.unknownValue(undiscovered)
		}
	}
	rules := encode(filter["rules"])
	names := slices.Sorted(maps.Keys(providers))
	if !slices.ContainsFunc(names, idPattern.MatchString) {
		return // The filter is a translator's.
	}
	slices.SortStableFunc(names, func(a, b string) int { return strings.Index(rules, `"`+a+`"`) - strings.Index(rules, `"`+b+`"`) })
	numbered := object{}
	countByIssuer := map[string]int{}
	for i, name := range names {
		numbered[strconv.Itoa(i)] = providers[name]
		issuer := textAt(providers, name, "issuer")
		countByIssuer[issuer]++
		// Conditions on claims name a provider, so they must still tell the providers apart. max makes the order of filters irrelevant.
		c.ids[name] = max(c.ids[name], issuer+"#"+strconv.Itoa(countByIssuer[issuer]))
	}
	filter["providers"] = numbered
}

// awaitsDiscovery reports whether a provider has the key that the compiler uses until it knows the URL of the real ones.
func awaitsDiscovery(provider object) bool {
	keys, err := base64.StdEncoding.DecodeString(textAt(provider, "localJwks", "inlineBytes"))
	placeholder := base64.RawURLEncoding.EncodeToString([]byte("chancery: no keys discovered yet"))
	return err == nil && strings.Contains(string(keys), placeholder)
}

// loginURL is a URL of a login, without a trailing slash.
type loginURL struct{ clientID, url string }

// discoveredURLs returns the URLs that the compiler uses in place of discovered ones: the issuer's, and none for the end of a session.
func discoveredURLs(p *ir.Program) map[loginURL]bool {
	found := map[loginURL]bool{}
	for _, config := range p.RouteConfigs {
		for _, host := range config.VirtualHosts {
			for _, r := range host.Routes {
				for _, f := range r.Features {
					if f != nil && f.OIDC != nil && f.OIDC.Discovery != nil {
						found[loginURL{f.OIDC.ClientID, strings.TrimSuffix(f.OIDC.Discovery.IssuerURL(), "/")}] = true
						found[loginURL{f.OIDC.ClientID, ""}] = true
					}
				}
			}
		}
	}
	return found
}

func (c *Config) forgetDiscoveredURLs(login object) {
	client := textAt(login, "credentials", "clientId")
	forget := func(parent object, key string) {
		if parent != nil && c.discovered[loginURL{client, strings.TrimSuffix(textAt(parent, key), "/")}] {
			parent[key] = c.unknownValue(undiscovered)
		}
	}
	forget(login, "authorizationEndpoint")
	forget(login, "endSessionEndpoint")
	forget(objectAt(login, "tokenEndpoint"), "uri")
}

// idLength is that of the hashes that identify guards, rate limits and JWT providers.
const idLength = 24

var idPattern = regexp.MustCompile(`[0-9a-f]{` + strconv.Itoa(idLength) + `,}`)

func (c *Config) recordIDs(text string) {
	for _, id := range idPattern.FindAllString(text, -1) {
		c.ids[id] = cmp.Or(c.ids[id], "ID")
	}
}

// withoutIDs returns a copy of a value without the recorded IDs. They are hashes of the IR, so they can differ for equal guards. Other
// hashes stay: a new name of a login's cookies ends all sessions, and an API key can look like a hash.
func (c *Config) withoutIDs(value any) any {
	switch value := value.(type) {
	case string:
		return c.textWithoutIDs(value)
	case []any:
		out := make([]any, len(value))
		for i, element := range value {
			out[i] = c.withoutIDs(element)
		}
		return out
	case object:
		out := make(object, len(value))
		for _, key := range slices.Sorted(maps.Keys(value)) {
			unique := c.textWithoutIDs(key)
			for out[unique] != nil {
				unique += "+"
			}
			out[unique] = c.withoutIDs(value[key])
		}
		return out
	}
	return value
}

func (c *Config) textWithoutIDs(text string) string {
	if len(text) < idLength || strings.HasPrefix(text, "type.googleapis.com/") {
		return text
	}
	return idPattern.ReplaceAllStringFunc(text, func(id string) string { return cmp.Or(c.ids[id], id) })
}
