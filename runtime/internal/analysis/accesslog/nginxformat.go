package accesslog

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// NginxFormat is a log-format-upstream of ingress-nginx.
type NginxFormat struct {
	whole *template
	// members has the values of a JSON format by their paths, for a line that a log store has encoded again.
	members map[string]*template
	// slots numbers the variables.
	slots map[string]int
	// headers has the logged request headers, each with its variable as the value.
	headers []Header
	// endpoints is the best of the endpointVariables that the format has.
	endpoints string
}

// Each list has the variables that give one fact, with the best first.
var (
	hostVariables     = []string{"host", "best_http_host", "http_host"}
	endpointVariables = []string{"upstream_addr", "upstream_status", "upstream_response_time"}
)

// NewNginxFormat returns an error that names the needed variables that the format lacks.
func NewNginxFormat(text string) (*NginxFormat, error) {
	f := compileFormat(strings.TrimSpace(decodeConfigString(text)))
	var missing []string
	need := func(fact string, variables ...string) {
		if !slices.ContainsFunc(variables, f.has) {
			missing = append(missing, "$"+strings.Join(variables, " or $")+" for "+fact)
		}
	}
	need("the target ($uri is the path after a rewrite)", "request", "request_uri")
	need("the method", "request", "request_method")
	need("the outcome", "status")
	need("the host", append(slices.Clone(hostVariables), "proxy_upstream_name")...)
	need("the origin of the status", endpointVariables...)
	if missing != nil {
		return nil, fmt.Errorf("the format lacks %s; extend log-format-upstream, and record a new log", strings.Join(missing, ", and "))
	}
	return f, nil
}

// configToken matches an escape, the end of a string that another follows, or a single quote.
var configToken = regexp.MustCompile(`\\["'\\trn]|'\s+'|'`)

// decodeConfigString reads a format as nginx does, because ingress-nginx puts it between single quotes in nginx.conf.
func decodeConfigString(text string) string {
	if slices.Contains(configToken.FindAllString(text, -1), "'") {
		return text // nginx would reject it there, so it is decoded already
	}
	return configToken.ReplaceAllStringFunc(text, func(token string) string {
		if token[0] == '\'' {
			return ""
		}
		return strings.NewReplacer("t", "\t", "r", "\r", "n", "\n").Replace(token[1:])
	})
}

var stringOrVariable = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|` + variable.String())

func compileFormat(text string) *NginxFormat {
	f := &NginxFormat{slots: map[string]int{}, members: map[string]*template{}}
	f.whole = newTemplate(text, f.slots)
	if i := slices.IndexFunc(endpointVariables, f.has); i >= 0 {
		f.endpoints = endpointVariables[i]
	}
	asJSON := stringOrVariable.ReplaceAllStringFunc(text, func(token string) string {
		if token[0] == '$' { // as in "status": $status
			return strconv.Quote(token)
		}
		return token
	})
	for path, value := range membersOf(asJSON) {
		f.members[path] = newTemplate(value, f.slots)
	}
	for _, name := range slices.Sorted(maps.Keys(f.slots)) {
		header, isHeader := strings.CutPrefix(name, "http_")
		if isHeader && header != "host" {
			f.headers = append(f.headers, Header{Name: strings.ReplaceAll(header, "_", "-"), Value: name})
		}
	}
	return f
}

// membersOf returns the values of a JSON object and of its nested objects, each as a quoted string. Other texts have none.
func membersOf(text string) map[string]string {
	var object map[string]jsontext.Value
	if !strings.HasPrefix(text, "{") || json.Unmarshal([]byte(text), &object, jsontext.AllowInvalidUTF8(true)) != nil {
		return nil
	}
	members := map[string]string{}
	for key, value := range object {
		switch value.Kind() {
		case '"':
			members[key] = string(value)
		case '0':
			members[key] = `"` + strings.TrimSuffix(string(value), ".0") + `"`
		case 'n':
			members[key] = `""`
		case '{':
			for path, nested := range membersOf(string(value)) {
				members[key+"."+path] = nested
			}
		}
	}
	return members
}

func (f *NginxFormat) has(variable string) bool {
	_, isLogged := f.slots[variable]
	return isLogged
}

// nginxValues are the variables of one line.
type nginxValues struct {
	format *NginxFormat
	values []string
}

func (f *NginxFormat) match(text string) (nginxValues, bool) {
	v := nginxValues{format: f, values: make([]string, len(f.slots))}
	if f.whole.matchTrimmed(text, v.values) {
		return v, true
	}
	if len(f.members) == 0 {
		return v, false
	}
	logged := membersOf(text)
	for path, member := range f.members {
		if !member.match(logged[path], v.values) {
			return v, false
		}
	}
	return v, true
}

// get returns the value of the first variable that is not empty.
func (v nginxValues) get(variables ...string) string {
	for _, name := range variables {
		slot, isLogged := v.format.slots[name]
		if isLogged && orEmpty(v.values[slot]) != "" {
			return unescape(v.values[slot])
		}
	}
	return ""
}
