// Package classify decides which kinds, fields, Helm values and files can route or guard, and describes their edits.
package classify

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"net/url"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/input/gap"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
	"github.com/chancery-gateway/chancery/translators/products"
)

// Edit is a field that differs between two versions of an object or values file.
type Edit struct {
	// Kind is the zero value for a values file.
	Kind snapshot.GroupKind
	// Path is written as in diagnostics. Keys are its parts, without list indexes.
	Path string
	Keys []string
	// Old and New are scalars, lists of scalars or empty objects. They are nil if the field is absent.
	Old, New any
	// item is the path of the outermost list item that is added or removed with the field, or "".
	item string
	// inManifest is set for a Helm value that is part of a manifest, or holds one.
	inManifest bool
	// inOwnVariable is set for the fields of an entry of env that isOwnVariable accepts.
	inOwnVariable bool
}

// Edits returns the fields that differ between two versions of an object, one of which may be nil.
func Edits(old, now *snapshot.Object) []Edit {
	return Edit{Kind: cmp.Or(now, old).GroupKind(), Old: editableFields(old), New: editableFields(now)}.leaves()
}

func editableFields(o *snapshot.Object) plain.Object {
	if o == nil {
		return nil
	}
	doc := plain.Object{}
	maps.Copy(doc, plain.Decode(o.Raw))
	if secret, ok := o.Spec.(*snapshot.Secret); ok {
		doc["data"] = plain.Digest(secret.Data)
	}
	doc["metadata"] = plain.Pick(doc["metadata"], "labels", "annotations")
	maps.DeleteFunc(doc, func(key string, value any) bool {
		return key == "apiVersion" || key == "kind" || key == "status" || reflect.DeepEqual(value, plain.Object{})
	})
	return doc
}

// leaves divides an edit into those of the innermost fields.
func (e Edit) leaves() (edits []Edit) {
	if reflect.DeepEqual(e.Old, e.New) {
		return nil
	}
	oldMap, _ := e.Old.(plain.Object)
	newMap, _ := e.New.(plain.Object)
	oldList, _ := e.Old.([]any)
	newList, _ := e.New.([]any)
	e.inManifest = e.inManifest || isManifest(e.Old) || isManifest(e.New)
	e.inOwnVariable = e.inOwnVariable || isOwnVariable(e.Old) || isOwnVariable(e.New)
	if e.Old != nil && e.New != nil && reflect.TypeOf(e.Old) != reflect.TypeOf(e.New) {
		return []Edit{e}
	}
	for _, key := range plain.SortedKeys(oldMap, newMap) {
		inner := Edit{e.Kind, strings.TrimPrefix(e.Path+"."+key, "."), append(slices.Clip(e.Keys), key), oldMap[key], newMap[key], e.item, e.inManifest, e.inOwnVariable}
		edits = append(edits, inner.leaves()...)
	}
	if slices.ContainsFunc(slices.Concat(oldList, newList), isObject) {
		// An inserted item must not make all later ones look edited.
		oldList, newList = withoutCommonEnd(oldList, newList)
		for i := range max(len(oldList), len(newList)) {
			inner := Edit{e.Kind, fmt.Sprintf("%s[%d]", e.Path, i), e.Keys, itemAt(oldList, i), itemAt(newList, i), e.item, e.inManifest, e.inOwnVariable}
			if inner.Old == nil || inner.New == nil {
				inner.item = cmp.Or(e.item, inner.Path)
			}
			edits = append(edits, inner.leaves()...)
		}
	}
	if edits == nil && e.Path != "" {
		return []Edit{e}
	}
	return edits
}

func isObject(value any) bool {
	_, ok := value.(plain.Object)
	return ok
}

func itemAt(list []any, i int) any {
	if i >= len(list) {
		return nil
	}
	return list[i]
}

func withoutCommonEnd(a, b []any) ([]any, []any) {
	for len(a) > 0 && len(b) > 0 && reflect.DeepEqual(a[len(a)-1], b[len(b)-1]) {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return a, b
}

// Within reports whether the field is, or is below, one of the dotted patterns of a list. White space separates them.
func (e Edit) Within(patterns string) bool {
	return slices.ContainsFunc(strings.Fields(patterns), func(pattern string) bool {
		parts := strings.Split(pattern, ".")
		return len(parts) <= len(e.Keys) && slices.EqualFunc(parts, e.Keys[:len(parts)], plain.Matches)
	})
}

// KeyIn returns the key of the field if it is an entry of a map of that name, such as "annotations", and otherwise "".
func (e Edit) KeyIn(parent string) string {
	if n := len(e.Keys); n >= 2 && e.Keys[n-2] == parent {
		return e.Keys[n-1]
	}
	return ""
}

// String describes the edit, with those values that cannot be confidential.
func (e Edit) String() string {
	old, now := e.shown(e.Old), e.shown(e.New)
	switch {
	case e.Old == nil:
		return strings.TrimSuffix(e.Path+" is added: "+abbreviated(now, nil), ": ")
	case e.New == nil:
		return strings.TrimSuffix(e.Path+" is removed: "+abbreviated(old, nil), ": ")
	case slices.Equal(old, now):
		return e.Path + " changes"
	}
	return e.Path + " changes from " + cmp.Or(abbreviated(old, now), "another value") + " to " + cmp.Or(abbreviated(now, old), "another value")
}

// abbreviated joins the entries of a list. Of a long one, it keeps only the first that the other version lacks.
func abbreviated(entries, other []string) string {
	const most = 8
	if max(len(entries), len(other)) <= most {
		return strings.Join(entries, ", ")
	}
	own := slices.DeleteFunc(slices.Clone(entries), func(entry string) bool { return slices.Contains(other, entry) })
	own = own[:min(most, len(own))]
	if len(own) < len(entries) {
		own = append(own, fmt.Sprintf("(%d more)", len(entries)-len(own)))
	}
	return strings.Join(own, ", ")
}

var (
	// publicText matches a number, a boolean, a host or a path.
	publicText = regexp.MustCompile(`^(-?\d{1,9}(\.\d+)?|true|false|\*|(\*\.)?([a-z0-9-]+\.)+[a-z]+(:\d+)?|/[\w./*$()|-]*)$`)
	// hostRule matches a rule of Traefik that has only hosts and paths.
	hostRule = regexp.MustCompile("^((Host|Path|PathPrefix)\\(`[\\w./*-]+`\\)|[ &|!()])+$")
	// credentialKey matches the fields in which even a number can be a credential.
	credentialKey = regexp.MustCompile(`(?i)(passw(or)?d|secret|token|key)s?$|headers?(Modifier)?\.`)
)

// shown returns the entries of a value, or nil if one of them may be confidential.
func (e Edit) shown(value any) (entries []string) {
	if e.Kind.Kind == "" || strings.HasSuffix(e.Kind.Kind, "Secret") || credentialKey.MatchString(strings.Join(e.Keys, ".")) {
		return nil
	}
	switch value := value.(type) {
	case bool:
		return []string{strconv.FormatBool(value)}
	case float64:
		return []string{strconv.FormatFloat(value, 'f', -1, 64)}
	case []any:
		for _, item := range value {
			entries = append(entries, strings.Join(e.shown(item), ", "))
		}
	case string:
		// The query can have commas.
		if before, _, hasQuery := strings.Cut(value, "?"); hasQuery && strings.Contains(before, "/") {
			value = before
		}
		for entry := range strings.SplitSeq(snapshot.RedactURLs(strings.Trim(value, ", \n")), ",") {
			entries = append(entries, e.shownText(strings.TrimSpace(entry)))
		}
	}
	if slices.Contains(entries, "") {
		return nil
	}
	return entries
}

func (e Edit) shownText(text string) string {
	const longest = 200
	if len(text) > longest {
		return ""
	}
	if strings.Contains(text, "://") {
		if u, err := url.Parse(text); err == nil && u.Host != "" && !strings.ContainsAny(u.Path, "@ ") {
			return u.Scheme + "://" + u.Host + u.Path
		}
		return ""
	}
	_, notAddress := netip.ParseAddr(text)
	_, notRange := netip.ParsePrefix(text)
	isMarked := e.isListed(products.Shown)
	if isMarked || notAddress == nil || notRange == nil || publicText.MatchString(text) || hostRule.MatchString(text) {
		return text
	}
	return ""
}

// EditGaps returns the gaps for edits of an object that are not compared: one for each field, or one for an object or list item that
// is added or removed. The reason ends each message.
func EditGaps(old, now *snapshot.Object, edits []Edit, reason string) (gaps []gap.Gap) {
	o, accept := cmp.Or(now, old), gap.AcceptHelp(cmp.Or(now, old).Ref)
	if o.Name == "" {
		accept = "--allow-unchecked " + o.Source.Position.File
	}
	add := func(path, text string) {
		d := o.About(snapshot.Warning, gap.Uncompared, path, text+"; "+reason, "review the edit, and pass "+accept)
		d.Detail = reason
		manifest.Resolve(o.Source, &d)
		gaps = append(gaps, gap.Gap{Diagnostic: d, AffectsRoutes: true})
	}
	if old == nil || now == nil {
		add("", describeWhole("", now != nil, edits))
		return gaps
	}
	for len(edits) > 0 {
		first, count := edits[0], 1
		for first.item != "" && count < len(edits) && edits[count].item == first.item {
			count++
		}
		if count == 1 {
			add(first.Path, first.String())
		} else {
			add(first.item, describeWhole(first.item, first.New != nil, edits[:count]))
		}
		edits = edits[count:]
	}
	return gaps
}

// describeWhole describes a list item that is added or removed, or for the path "" an object. The fields with a shown value come first.
func describeWhole(path string, isAdded bool, edits []Edit) string {
	text := cmp.Or(path, "it") + " is removed"
	if isAdded {
		text = cmp.Or(path, "it") + " is added"
	}
	var withValue, others []string
	for _, e := range edits {
		field := strings.TrimPrefix(e.Path, path+".")
		if value := append(e.shown(e.Old), e.shown(e.New)...); value != nil {
			withValue = append(withValue, field+": "+abbreviated(value, nil))
		} else {
			others = append(others, field)
		}
	}
	return strings.TrimSuffix(text+", with "+abbreviated(append(withValue, others...), nil), ", with ")
}
