package running

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/translators/ir"
)

const (
	httpManager = "envoy.filters.network.http_connection_manager"
	// routeResponses is the filter for error pages. Its content only depends on whether any route has pages, and on the delivery.
	routeResponses = ir.FilterCustomResponse + ".route"
	// denyListPrefix starts the name of the filter for a Gateway's ipDeny on a TCP chain.
	denyListPrefix = "chancery.ip_deny/"
)

type listener struct {
	name string
	// port is a text such as "8443" or "8443/UDP". address tells the listeners of one port apart.
	port, address string
	// body lacks the chains and their selection.
	body object
	// chains has each chain under every label that selects it, such as "*.example.com", "tls" or "*".
	chains map[string]*chain
}

type chain struct {
	// name, match and tableName are not part of body. They matter only because Envoy drains a chain if one of them changes.
	name, tableName string
	match           object
	body            object
	// drainingBody is body without the content of a TCP chain's ECDS resources, which change without a drain.
	drainingBody object
	// table is nil for a TCP chain.
	table *table
}

func (c *Config) newListener(name string) *listener {
	resource := c.resource(ir.TypeListener, name)
	socket := objectAt(resource, "address", "socketAddress")
	l := &listener{name: name, port: fmt.Sprint(numberAt(socket, "portValue")), chains: map[string]*chain{}}
	l.address = cmp.Or(textAt(socket, "address"), name)
	if textAt(socket, "protocol") == "UDP" {
		l.port += "/UDP"
	}
	l.body = without(resource, "filterChains", "defaultFilterChain")
	labels := map[string][]string{}
	if findSelections(resource["filterChainMatcher"], "", labels) {
		delete(l.body, "filterChainMatcher")
	}
	for _, value := range listAt(resource, "filterChains") {
		found := c.newChain(objectAt(value))
		selecting := labels[textAt(value, "name")]
		if selecting == nil {
			var serverNames []string
			for _, name := range listAt(found.match, "serverNames") {
				serverNames = append(serverNames, textAt(name))
			}
			selecting = labelsOf(serverNames, textAt(found.match, "transportProtocol"))
		}
		for _, label := range selecting {
			for l.chains[label] != nil { // The chains differ in another condition, such as the client's address.
				label += "+"
			}
			l.chains[label] = found
		}
	}
	if value := objectAt(resource, "defaultFilterChain"); value != nil {
		l.chains["(default)"] = c.newChain(value)
	}
	return l
}

// labelsOf returns the labels of a chain with the match. Only TLS connections have a server name, so the transport then adds nothing.
func labelsOf(serverNames []string, transport string) []string {
	if len(serverNames) == 0 {
		return []string{cmp.Or(transport, "*")}
	}
	return serverNames
}

// findSelections adds the labels of a filterChainMatcher, by the names of their chains. label has led to the matcher, or is "".
// It reports false for a matcher that the compiler would not write, which must then be compared as it is.
func findSelections(matcher any, label string, labels map[string][]string) (isUnderstood bool) {
	follow := func(onMatch any, label string) bool {
		if name := textAt(onMatch, "action", "typedConfig", "value"); name != "" {
			labels[name] = append(labels[name], cmp.Or(label, "*"))
		}
		return findSelections(valueAt(onMatch, "matcher"), label, labels)
	}
	isUnderstood = true
	if tree := objectAt(matcher, "matcherTree"); tree != nil {
		exact := objectAt(tree, "exactMatchMap", "map")
		isUnderstood = label == "" && exact != nil && (hasInput(tree, "ServerNameInput") || hasInput(tree, "TransportProtocolInput"))
		for _, value := range slices.Sorted(maps.Keys(exact)) {
			isUnderstood = follow(exact[value], value) && isUnderstood
		}
	}
	for _, element := range listAt(matcher, "matcherList", "matchers") {
		predicate := objectAt(element, "predicate", "singlePredicate")
		suffix := textAt(predicate, "valueMatch", "suffix")
		if suffix == "" || !hasInput(predicate, "ServerNameInput") {
			return false
		}
		isUnderstood = follow(valueAt(element, "onMatch"), "*"+suffix) && isUnderstood
	}
	// Inside a group of wildcards, the fallback repeats a selection of the level above.
	if fallback := valueAt(matcher, "onNoMatch"); fallback != nil && label == "" {
		isUnderstood = follow(fallback, "") && isUnderstood
	}
	return isUnderstood
}

func hasInput(matcher object, message string) bool {
	return strings.HasSuffix(textAt(matcher, "input", "typedConfig", "@type"), "."+message)
}

func (c *Config) newChain(value object) *chain {
	out := &chain{match: objectAt(value, "filterChainMatch"), body: without(value, "name", "filterChainMatch", "filters")}
	// For an older Envoy, the xDS server appends "~N" to the name of a chain that has lost a server name.
	out.name, _, _ = strings.Cut(textAt(value, "name"), "~")
	if conditions := without(out.match, "serverNames", "transportProtocol"); len(conditions) > 0 {
		out.body["filterChainMatch"] = conditions
	}
	var filters []any
	for _, element := range listAt(value, "filters") {
		filter := c.withDiscoveredConfig(objectAt(element))
		if manager := objectAt(filter, "typedConfig"); manager["httpFilters"] != nil {
			filter["name"] = httpManager // With --incremental-listeners, the name is a hash.
			filter["typedConfig"] = c.readManager(manager, out)
		}
		filters = append(filters, filter)
	}
	out.body["filters"] = filters
	out.drainingBody = out.body
	if slices.ContainsFunc(listAt(value, "filters"), isDenyList) {
		out.drainingBody = without(out.body)
		out.drainingBody["filters"] = value["filters"]
	}
	return out
}

func isDenyList(filter any) bool { return strings.HasPrefix(textAt(filter, "name"), denyListPrefix) }

// withDiscoveredConfig returns a copy of a filter that has the content of its ECDS resource, if it has one.
func (c *Config) withDiscoveredConfig(filter object) object {
	out := without(filter, "configDiscovery")
	if filter["configDiscovery"] != nil {
		out["typedConfig"] = c.resource(ir.TypeExtension, textAt(filter, "name"))["typedConfig"]
	}
	return out
}

// readManager gives a chain its table. It returns the HTTP connection manager without the references to that and to the slots.
func (c *Config) readManager(manager object, to *chain) object {
	var filters []any
	slots := map[string]string{}
	for _, element := range listAt(manager, "httpFilters") {
		filter := objectAt(element)
		name := textAt(filter, "name")
		// Before Envoy 1.40, a slot loads its content from ECDS, and the logins are in the listener.
		loaded := textAt(filter, "typedConfig", "xdsMatcher", "onNoMatch", "action", "typedConfig", "dynamicConfig", "name")
		switch {
		case strings.HasPrefix(loaded, slotPrefix):
			slots[name] = loaded
			filter = without(filter, "typedConfig")
		case name == "chancery.login" && valueAt(filter, "typedConfig", "xdsMatcher", "matcherTree") != nil:
			filter = objectAt(c.withoutIDs(filter))
			to.name, _, _ = strings.Cut(to.name, "#") // The hash of the content follows, which includes discovered URLs.
		case name == routeResponses:
			filter = without(filter, "typedConfig", "configDiscovery")
		case filter["configDiscovery"] != nil:
			filter = c.withDiscoveredConfig(filter)
		}
		filters = append(filters, filter)
	}
	out := without(manager)
	out["httpFilters"] = filters
	if served := textAt(manager, "rds", "routeConfigName"); served != "" {
		out["rds"] = without(objectAt(manager, "rds"), "routeConfigName")
		to.tableName = ir.RouteConfigName(served)
		to.table = c.tableNamed(served, slots)
	}
	return out
}
