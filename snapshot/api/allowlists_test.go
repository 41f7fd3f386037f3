package api

import (
	"fmt"
	"strings"
	"testing"

	"github.com/chancery-gateway/chancery/snapshot"
)

func TestOnlyNearMisspellingsMeanAllowLists(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]bool{
		"chancery.dev/allow-lists":         true,
		"chancery.dev/allowList":           true,
		"chancery.dev/alow-list":           true,
		"chancery.dev/allow-lsits":         true,
		"chancery.dev/allow-lsts":          true,
		"chancery.dev/allowed-list":        true,
		"chancery.dev/address-lists":       true,
		"chancery.dev.allow-lists":         true,
		"chancery.io/allow-lists":          true,
		"chancery/allow-lists":             true,
		"chancrey.dev/allow-lists":         true,
		"chancery.example.com/allowlist":   false,
		"chancery.example.com.allowlist":   false,
		"chancery-allowlist-owner":         false,
		"chancery.dev/allow-hosts":         false,
		"chancery.dev/allow-ports":         false,
		"chancery.dev/deny-lists":          false,
		"chancery.dev/allow-lists-applied": false,
		"example.com/allow-lists":          false,
	} {
		if got := MeansAllowLists(key); got != want {
			t.Errorf("%s: got %t, want %t", key, got, want)
		}
	}
}

func TestKeysOfOtherProgramsDoNotResembleAllowLists(t *testing.T) {
	t.Parallel()
	for key, want := range map[string]bool{
		"chancery.dev/allow-ips":  true,
		"chancry.dev/alow-lsts":   true,
		"chancry.dev.allow-lists": true,
		"chancery.dev/deny-lists": false,
		"channel.dev/allow-lists": false,
	} {
		if got := ResemblesAllowLists(key); got != want {
			t.Errorf("%s: got %t, want %t", key, got, want)
		}
	}
}

func TestMisplacedKeyForListsGetsOneWarning(t *testing.T) {
	t.Parallel()
	const policy = `"apiVersion": "chancery.dev/v1alpha1", "kind": "RoutePolicy", "spec": {"targetRefs": [{"kind": "Mapping", "name": "m"}]}`
	const route = `"apiVersion": "getambassador.io/v3alpha1", "kind": "Mapping", "spec": {"prefix": "/", "service": "a"}`
	for metadata, want := range map[string]int{
		`"annotation": {"chancery.dev/allow-lists": "a"}`:                      1,
		`"annotation": [{"chancery.dev/allow-lists": ["a"]}]`:                  1,
		`"annotations": {"allow-lists": "a"}`:                                  1,
		`"annotations": {"getambassador.io/allow-lists": "a"}`:                 1,
		`"labels": {"allow-lists": "a"}`:                                       1,
		`"allow-lists": "a"`:                                                   1,
		`"annotations": {"chancery.dev/allow-lists": "a", "allow-lists": "a"}`: 0,
		`"annotations": {"channel.dev/allow-lists": "a"}`:                      0,
		`"annotations": {"note": "{\"chancery.dev/allow-lists\": \"a\"}"}`:     0,
		`"labels": {"topic": "allow-lists", "allowlist": "true"}`:              0,
		`"managedFields": [{"fieldsV1": {"f:chancery.dev/allow-lists": {}}}]`:  0,
	} {
		for _, object := range []string{policy, route} {
			doc := `{` + object + `, "metadata": {"name": "p", "namespace": "shop", ` + metadata + `}}`
			o, found := Decode([]byte(doc), snapshot.Source{}, nil)
			if got := strings.Count(fmt.Sprint(found), "restricts no client"); o == nil || got != want {
				t.Errorf("%s: got %v, want %d warnings", doc, found, want)
			}
		}
	}
}
