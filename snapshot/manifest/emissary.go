package manifest

import (
	"bytes"

	"github.com/chancery-gateway/chancery/snapshot"
)

// snapshotKinds are the keys of Emissary's snapshot JSON whose objects may lack kind and apiVersion (Emissary's
// pkg/snapshot/v1/types.go). The objects under other keys have both.
var snapshotKinds = map[string]string{
	`"service"`:                    `"apiVersion":"v1","kind":"Service"`,
	`"Endpoints"`:                  `"apiVersion":"v1","kind":"Endpoints"`,
	`"secret"`:                     `"apiVersion":"v1","kind":"Secret"`,
	`"ingressclasses"`:             `"apiVersion":"networking.k8s.io/v1","kind":"IngressClass"`,
	`"Mapping"`:                    `"apiVersion":"getambassador.io/v3alpha1","kind":"Mapping"`,
	`"TCPMapping"`:                 `"apiVersion":"getambassador.io/v3alpha1","kind":"TCPMapping"`,
	`"Host"`:                       `"apiVersion":"getambassador.io/v3alpha1","kind":"Host"`,
	`"Listener"`:                   `"apiVersion":"getambassador.io/v3alpha1","kind":"Listener"`,
	`"Module"`:                     `"apiVersion":"getambassador.io/v3alpha1","kind":"Module"`,
	`"TLSContext"`:                 `"apiVersion":"getambassador.io/v3alpha1","kind":"TLSContext"`,
	`"AuthService"`:                `"apiVersion":"getambassador.io/v3alpha1","kind":"AuthService"`,
	`"RateLimitService"`:           `"apiVersion":"getambassador.io/v3alpha1","kind":"RateLimitService"`,
	`"LogService"`:                 `"apiVersion":"getambassador.io/v3alpha1","kind":"LogService"`,
	`"TracingService"`:             `"apiVersion":"getambassador.io/v3alpha1","kind":"TracingService"`,
	`"DevPortal"`:                  `"apiVersion":"getambassador.io/v3alpha1","kind":"DevPortal"`,
	`"ConsulResolver"`:             `"apiVersion":"getambassador.io/v3alpha1","kind":"ConsulResolver"`,
	`"KubernetesEndpointResolver"`: `"apiVersion":"getambassador.io/v3alpha1","kind":"KubernetesEndpointResolver"`,
	`"KubernetesServiceResolver"`:  `"apiVersion":"getambassador.io/v3alpha1","kind":"KubernetesServiceResolver"`,
}

// emissary adds the objects of an Emissary-ingress snapshot: every list under "Kubernetes", and "Invalid". It skips
// "annotations", which are expanded again from their Services and Ingresses, and "ConfigMaps", which are unused.
func (s *stream) emissary(line int, text, out []byte) {
	// Offsets in out are offsets in text only if the snapshot was written as JSON. Otherwise all objects get its first line.
	isJSON := len(text) == len(out) && &text[0] == &out[0]
	at, seen := line, 0 // the line at the offset seen
	add := func(key []byte, array span) {
		if out[array.start] != '[' {
			return
		}
		for e := range elements(out[array.start:array.end]) {
			start, end := array.start+e.start, array.start+e.end
			object := withTypeMeta(out[start:end:end], snapshotKinds[string(key)])
			d := Document{JSON: object, Position: snapshot.Position{File: s.file, Line: line}}
			if isJSON {
				at += bytes.Count(text[seen:start], []byte{'\n'})
				seen = start
				d.Position.Line, d.Text = at, text[start:end:end]
			}
			if d.JSON[0] != '{' {
				message := "an element of " + string(key) + " is " + describe(d.JSON) + ", not an object"
				s.fail(d.Position.Line, d.Text, problem{code: NotObject, message: message, help: "each element must be a complete object"})
				continue
			}
			s.docs = append(s.docs, d)
		}
	}
	for key, v := range fields(out) {
		switch string(key) {
		case `"Kubernetes"`:
			for kind, list := range fields(out[v.start:v.end]) {
				if k := string(kind); k != `"annotations"` && k != `"ConfigMaps"` {
					add(kind, span{v.start + list.start, v.start + list.end})
				}
			}
		case `"Invalid"`:
			add(key, v)
		}
	}
}

// withTypeMeta adds typeMeta, the JSON members apiVersion and kind, to an object that has no kind.
func withTypeMeta(object []byte, typeMeta string) []byte {
	if typeMeta == "" || object[0] != '{' || hasKind(object) {
		return object
	}
	out := append(make([]byte, 0, len(object)+len(typeMeta)+2), '{')
	out = append(out, typeMeta...)
	for key, v := range fields(object) {
		if k := string(key); k == `"kind"` || k == `"apiVersion"` {
			continue
		}
		out = append(append(out, ','), key...)
		out = append(append(out, ':'), object[v.start:v.end]...)
	}
	return append(out, '}')
}
