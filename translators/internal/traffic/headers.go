package traffic

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
	"github.com/chancery-gateway/chancery/translators/internal/httptext"
	"github.com/chancery-gateway/chancery/translators/internal/policyfield"
	"github.com/chancery-gateway/chancery/translators/ir"
)

// The header changes of all policies accumulate, so the attach stage applies them itself.

var requestHeadersSetting = &setting[v1alpha1.HeaderChanges, ir.HeaderChanges]{
	path: "spec.requestHeaders",
	from: func(s *spec) *v1alpha1.HeaderChanges { return s.RequestHeaders },
	to:   func(s *values) **ir.HeaderChanges { return &s.RequestHeaders },
	translate: func(t policyfield.Checker, path string, c *v1alpha1.HeaderChanges) *ir.HeaderChanges {
		return headerChanges(t, path, c, controlsRequest)
	},
	fields: headersSet,
}

var responseHeadersSetting = &setting[v1alpha1.HeaderChanges, ir.HeaderChanges]{
	path: "spec.responseHeaders",
	from: func(s *spec) *v1alpha1.HeaderChanges { return s.ResponseHeaders },
	to:   func(s *values) **ir.HeaderChanges { return &s.ResponseHeaders },
	translate: func(t policyfield.Checker, path string, c *v1alpha1.HeaderChanges) *ir.HeaderChanges {
		valid := validResponseHeaders(t, path, c)
		if changes := headerChanges(t, path, valid, controlsConnection); countChanges(valid) <= maxHeaderChanges {
			return changes
		}
		return nil
	},
	keepsValidPart: true,
	fields:         headersSet,
}

// validResponseHeaders reports and omits each invalid entry, so that a typo in one does not remove the security headers next to it.
// The error still keeps a previous version active, which has the last valid value of that entry.
func validResponseHeaders(t policyfield.Checker, path string, c *v1alpha1.HeaderChanges) *v1alpha1.HeaderChanges {
	isValid := func(check func(policyfield.Checker)) bool {
		valid, entry := true, t
		entry.Invalid = func(path, message, help string) {
			valid = false
			t.Invalid(path, message, help)
		}
		check(entry)
		return valid
	}
	validValues := func(field string, headers map[string]string) map[string]string {
		kept, seen := map[string]string{}, map[string]bool{}
		for _, key := range slices.Sorted(maps.Keys(headers)) {
			if isValid(func(t policyfield.Checker) {
				headerEntry(t, path+"."+field+"."+key, key, headers[key], seen, controlsConnection)
			}) {
				kept[key] = headers[key]
			}
		}
		return kept
	}
	if c.FromSecret != nil {
		t.Invalid(path+".fromSecret", "a response header cannot come from a Secret, because every client would receive it", "remove the field")
	}
	out := &v1alpha1.HeaderChanges{}
	for i, name := range c.Remove {
		if isValid(func(t policyfield.Checker) {
			changeableName(t, fmt.Sprintf("%s.remove[%d]", path, i), name, controlsConnection)
		}) {
			out.Remove = append(out.Remove, name)
		}
	}
	out.Set = validValues("set", c.Set)
	out.Add = validValues("add", c.Add)
	return out
}

// changeableName checks a header's name, and returns it in lower case.
func changeableName(t policyfield.Checker, path, name string, isReserved func(string) bool) string {
	name = t.Header(path, name)
	if isReserved(name) {
		t.Invalid(path, name+" controls routing or the connection, and cannot be changed", "remove the entry")
	}
	return name
}

// headerEntry checks an entry of set or add. seen collects the names of that field.
func headerEntry(t policyfield.Checker, path, name, value string, seen map[string]bool, isReserved func(string) bool) ir.HeaderValue {
	h := ir.HeaderValue{Name: changeableName(t, path, name, isReserved), Value: value}
	if seen[h.Name] {
		t.Invalid(path, "the header is listed twice, because names ignore case", "remove one entry")
	}
	seen[h.Name] = true
	checkHeaderValue(t, path, h)
	return h
}

// headersSet returns the fields in which two policies can conflict.
func headersSet(c *v1alpha1.HeaderChanges) map[string]bool {
	fields := map[string]bool{}
	for name := range c.Set {
		fields["set."+strings.ToLower(name)] = true
	}
	for _, h := range c.FromSecret {
		fields["fromSecret."+strings.ToLower(h.Name)] = true
	}
	return fields
}

func controlsConnection(name string) bool {
	return slices.Contains([]string{"connection", "content-length", "keep-alive", "proxy-connection", "te", "transfer-encoding", "upgrade"}, name)
}

// controlsRequest adds the headers with which Envoy or a Linkerd sidecar selects a destination, a timeout or retries.
func controlsRequest(name string) bool {
	return controlsConnection(name) || strings.HasPrefix(name, "x-envoy-") || name == ir.LabelHeader || name == "l5d-dst-override"
}

const (
	maxHeaderChanges = 64
	// MaxHeaderBytes is Envoy's limit for a name or a value.
	MaxHeaderBytes = 16384
)

func countChanges(c *v1alpha1.HeaderChanges) int {
	return len(c.Set) + len(c.Add) + len(c.Remove) + len(c.FromSecret)
}

func headerChanges(t policyfield.Checker, path string, c *v1alpha1.HeaderChanges, isReserved func(string) bool) *ir.HeaderChanges {
	if countChanges(c) > maxHeaderChanges {
		t.Invalid(path, fmt.Sprintf("there are more than %d changes", maxHeaderChanges), "")
	}
	checkName := func(path, name string) string { return changeableName(t, path, name, isReserved) }
	out := &ir.HeaderChanges{}
	if len(c.Remove) > 0 {
		out.Remove = policyfield.Each(t, path+".remove", c.Remove, checkName)
	}
	write := func(field string, headers map[string]string) {
		seen := map[string]bool{}
		for _, key := range slices.Sorted(maps.Keys(headers)) {
			h := headerEntry(t, path+"."+field+"."+key, key, headers[key], seen, isReserved)
			h.Append = field == "add"
			out.Add = append(out.Add, h)
			// Envoy skips a header whose value turns out empty, so a client without a certificate could supply its own.
			if !h.Append && mayBeEmpty(h.Value) {
				out.Remove = append(out.Remove, h.Name)
			}
		}
	}
	write("set", c.Set)
	write("add", c.Add)
	for i, from := range c.FromSecret {
		at := fmt.Sprintf("%s.fromSecret[%d]", path, i)
		name := checkName(at+".name", from.Name)
		if slices.ContainsFunc(out.Add, func(h ir.HeaderValue) bool { return h.Name == name }) {
			t.Invalid(at+".name", name+" already has a value in set, add or fromSecret", "remove one entry")
		}
		t.Require(at+".secretRef.name", from.SecretRef.Name != "")
		ref := ir.SecretRef{Namespace: t.Policy.Namespace, Name: from.SecretRef.Name, Key: v1alpha1.KeyHeaderValue}
		out.Add = append(out.Add, ir.HeaderValue{Name: name, SecretRef: ref})
	}
	return out
}

// requestHeaderVariable matches the variables of Envoy's formats that print a request header, such as %REQ(a?b)%.
var requestHeaderVariable = regexp.MustCompile(`%(?:REQ|REQUEST_HEADER|REQ_WITHOUT_QUERY)\(([^)]*)\)`)

// PrintsHeader reports whether a format anywhere in a part of the IR prints the request header.
func PrintsHeader(node any, name string) bool {
	text, _ := json.Marshal(node) // The IR is plain data.
	return slices.ContainsFunc(requestHeaderVariable.FindAllStringSubmatch(string(text), -1), func(match []string) bool {
		return slices.Contains(strings.Split(strings.ToLower(match[1]), "?"), name)
	})
}

// The variables that a value can use. Others could reveal Envoy's environment, the metadata of guards, or credentials.
var (
	requestVariables = strings.Fields(`%DOWNSTREAM_REMOTE_ADDRESS% %DOWNSTREAM_REMOTE_ADDRESS_WITHOUT_PORT% %DOWNSTREAM_REMOTE_PORT%
		%DOWNSTREAM_DIRECT_REMOTE_ADDRESS_WITHOUT_PORT% %DOWNSTREAM_LOCAL_PORT% %PROTOCOL% %START_TIME%
		%REQ(x-request-id)% %REQ(x-forwarded-proto)% %REQ(:authority)% %REQ(:method)% %REQ(:path)% %REQ(:scheme)%`)
	tlsVariables = strings.Fields(`%REQUESTED_SERVER_NAME% %DOWNSTREAM_TLS_VERSION% %DOWNSTREAM_TLS_CIPHER%
		%DOWNSTREAM_PEER_SUBJECT% %DOWNSTREAM_PEER_ISSUER% %DOWNSTREAM_PEER_SERIAL% %DOWNSTREAM_PEER_URI_SAN% %DOWNSTREAM_PEER_DNS_SAN%
		%DOWNSTREAM_PEER_FINGERPRINT_256% %DOWNSTREAM_PEER_CERT% %DOWNSTREAM_PEER_CERT_V_START% %DOWNSTREAM_PEER_CERT_V_END%`)
)

// percentSequence matches "%%", a variable, or the rest of a value after a single "%".
var percentSequence = regexp.MustCompile(`%[^%]*%?`)

func checkHeaderValue(t policyfield.Checker, path string, h ir.HeaderValue) {
	policyfield.Optional(t.Text, path, h.Value)
	if len(h.Name)+len(h.Value) > MaxHeaderBytes {
		t.Invalid(path, fmt.Sprintf("the header is longer than %d bytes", MaxHeaderBytes), "")
	}
	for _, variable := range percentSequence.FindAllString(h.Value, -1) {
		if header, ok := strings.CutPrefix(variable, "%REQ("); ok {
			variable = "%REQ(" + strings.ToLower(header)
		}
		if variable != "%%" && !slices.Contains(requestVariables, variable) && !slices.Contains(tlsVariables, variable) {
			message := "the value has a percent sign that does not start a supported variable"
			if httptext.CheckFormat(variable) == nil { // Any other text can be a part of a credential.
				message = fmt.Sprintf("%.60q is not a supported variable", variable)
			}
			t.Invalid(path, message,
				"write %% for a percent sign, or use one of "+strings.Join(slices.Concat(requestVariables, tlsVariables), ", "))
			return
		}
	}
}

func mayBeEmpty(value string) bool {
	return slices.ContainsFunc(tlsVariables, func(variable string) bool { return strings.Contains(value, variable) })
}

// ContainsHeader reports whether the list has the name. Like many backends, it ignores case and reads "_" as "-".
func ContainsHeader(list []string, name string) bool {
	name = strings.ReplaceAll(name, "_", "-")
	return slices.ContainsFunc(list, func(other string) bool { return strings.EqualFold(strings.ReplaceAll(other, "_", "-"), name) })
}
