package api

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"

	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api/internal/jsonobject"
	"github.com/chancery-gateway/chancery/snapshot/api/v1alpha1"
)

// MeansAllowLists reports whether a key is v1alpha1.AnnotationAllowLists or a misspelling of it in Chancery's domain.
// Ignoring a misspelling would admit every client.
func MeansAllowLists(key string) bool {
	domain, name, isOwn := splitOwnKey(key)
	if !isOwn {
		return false
	}
	if i := strings.Index(domain, "allowlist"); i >= 0 && name == "" { // as in chancery.dev.allow-lists
		domain, name = strings.TrimSuffix(domain[:i], "."), domain[i:]
	}
	// A longer domain, such as chancery.example.com, has the user's own keys.
	if domain != "chancery" && levenshtein.ComputeDistance(domain, groupChancery) > maxListsEdits {
		return false
	}
	// The second name is that of the library policy.
	return misspellsLists(name, "allowlists") || misspellsLists(name, "addresslists")
}

// ResemblesAllowLists reports whether a key in Chancery's domain is near v1alpha1.AnnotationAllowLists, as chancery.dev/allow-ips is.
// Unlike MeansAllowLists, that is enough only for a warning.
func ResemblesAllowLists(key string) bool {
	_, _, isOwn := splitOwnKey(key)
	lacksSlash := strings.HasPrefix(key, "ch") && !strings.Contains(key, "/") // as in chancry.dev.allow-lists
	return (isOwn || lacksSlash) && levenshtein.ComputeDistance(key, v1alpha1.AnnotationAllowLists) <= maxListsEdits
}

const maxListsEdits = 3

// misspellsLists reports whether name is want with a typing error. The number of edits alone does not decide that, because two
// edits also lead from "allowlists" to "allowhosts".
func misspellsLists(name, want string) bool {
	edits := levenshtein.ComputeDistance(name, want)
	if edits > maxListsEdits {
		return false
	}
	swapsLetters := slices.Equal(slices.Sorted(slices.Values([]byte(name))), slices.Sorted(slices.Values([]byte(want))))
	return edits <= 1 || swapsLetters || strings.Contains(name, "list")
}

// AllowListsOf returns the field in which an object names address lists, and its value. The field is "" if there is none.
// It can be a label or have a misspelled key, unless the object has v1alpha1.AnnotationAllowLists too.
func AllowListsOf(o *snapshot.Object) (field, names string) {
	const annotations = "metadata.annotations."
	if value, isPresent := o.Annotations[v1alpha1.AnnotationAllowLists]; isPresent {
		return annotations + v1alpha1.AnnotationAllowLists, value
	}
	search := func(parent string, values map[string]string) {
		for key, value := range values {
			if MeansAllowLists(key) && parent+key > field { // The result must not depend on the order of the map.
				field, names = parent+key, value
			}
		}
	}
	search(annotations, o.Annotations)
	search("metadata.labels.", o.Labels)
	return field, names
}

// recoverListNames moves a key for address lists that is directly in a RoutePolicy's metadata to its annotations.
// Unknown fields of the metadata are otherwise ignored.
func (r *reader) recoverListNames(text []byte, meta *metadata) {
	if r.object.GroupKind() != v1alpha1.KindRoutePolicy {
		return
	}
	for name, value := range jsonobject.Members(text) {
		key := string(name)
		if _, isAnnotated := meta.Annotations[key]; isAnnotated || !MeansAllowLists(key) {
			continue
		}
		r.warn(codeUnknownField, "metadata", key+" is outside metadata.annotations, but is read as an annotation", "move it below metadata.annotations")
		if meta.Annotations == nil {
			meta.Annotations = map[string]string{}
		}
		meta.Annotations[key], _ = jsonobject.Text(value) // A value of another type names no list, which admits no client.
	}
}

// memberName matches the names of JSON members at any depth, but not those inside a string.
var memberName = regexp.MustCompile(`"([^"\\]+)"\s*:`)

// warnAboutMisplacedLists reports a key for address lists that has no effect, because it is below an unknown field of the metadata,
// or lacks Chancery's domain. Call it after copyMetadata.
func (r *reader) warnAboutMisplacedLists(text []byte) {
	isPolicy := r.object.GroupKind() == v1alpha1.KindRoutePolicy
	isRouteWithKey := bytes.Contains(text, []byte(`allow-lists"`)) && r.object.IsRoute()
	if !isPolicy && !isRouteWithKey {
		return
	}
	if field, _ := AllowListsOf(r.object); field != "" {
		return
	}
	for _, m := range memberName.FindAllSubmatch(text, -1) {
		key := string(m[1])
		lacksDomain := plain(strings.TrimPrefix(key, snapshot.EmissaryGroup+"/")) == "allowlists"
		if lacksDomain || MeansAllowLists(key) {
			help := "name the lists in a RoutePolicy, with the key " + v1alpha1.AnnotationAllowLists + " directly below metadata.annotations"
			r.warn(codeUnknownField, "metadata", fmt.Sprintf("%q has no effect here, so it restricts no client", key), help)
			return
		}
	}
}
