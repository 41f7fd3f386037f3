package salvage

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/runtime/internal/evaluate/object"
	"github.com/chancery-gateway/chancery/snapshot"
	"github.com/chancery-gateway/chancery/snapshot/api"
	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

// Document is the readable part of an object that the source could not decode.
type Document struct {
	Ref snapshot.Ref
	UID string
	// Embedded are the objects in its getambassador.io/config annotation.
	Embedded []*Document

	json []byte
	// skipped is the text that had to be left out to get past a syntax error.
	skipped string
	// text is the whole document as written, or "" if it is not known.
	text string
	// unclosed is the line to which brackets had to be added, or "".
	unclosed string
	// isEmbedded means that the object is in another object's annotation.
	isEmbedded bool
	// allEmbedded means that the annotation has no objects other than Embedded.
	allEmbedded bool
}

// parseBudget bounds the bytes that each strategy parses while it looks for the readable part of one document.
const parseBudget = 256 << 10

// Read returns the document of a source error, or nil if not even the object's identity is readable. It tries the strategies
// that lose the least text first.
func Read(cause *snapshot.Diagnostic) *Document {
	if cause.Document == "" {
		return nil
	}
	if doc := parse(cause, cause.Document, ""); doc != nil {
		return doc
	}
	if !strings.Contains(cause.Document, "kind") {
		return nil // not a manifest
	}
	if doc := readWithClosedBrackets(cause); doc != nil {
		return doc
	}
	if doc := readWithClosedList(cause); doc != nil {
		return doc
	}
	partial := readWithoutOneEntry(cause)
	if partial != nil && skippedField.MatchString(partial.skipped) {
		return partial // A draft takes that field from the previous version. A skipped list item would count as removed.
	}
	if doc := cmp.Or(readWithClosedQuote(cause), partial); doc != nil {
		return doc
	}
	return readLongestPrefix(cause)
}

// IsUnreadable reports whether a diagnostic is the error of a document that cannot be decoded, as with invalid YAML.
func IsUnreadable(d *snapshot.Diagnostic) bool {
	return d.Severity == snapshot.Error && d.Document != ""
}

// WithNames gives a syntax error the object that the readable part of its document names, as the evaluator does. The error
// then counts for that object's team.
func WithNames(all []snapshot.Diagnostic) []snapshot.Diagnostic {
	all = slices.Clone(all)
	for i := range all {
		d := &all[i]
		isNameless := d.Object.Name == "" && d.ParentNamespace == "" // An annotation could name another team's object.
		if !isNameless || d.Document == "" {
			continue
		}
		if doc := Read(d); doc != nil && doc.Ref.Name != "" {
			d.Object = doc.Ref
		}
	}
	return all
}

// Unreadable returns the errors of the documents that cannot be decoded, with the names of their objects.
func Unreadable(all []snapshot.Diagnostic) []snapshot.Diagnostic {
	var unreadable []snapshot.Diagnostic
	for _, d := range all {
		if IsUnreadable(&d) {
			unreadable = append(unreadable, d)
		}
	}
	return WithNames(unreadable)
}

// HaveSameDocument reports whether Read returns the same for two errors.
func HaveSameDocument(a, b *snapshot.Diagnostic) bool {
	hasSamePlace := a.Object == b.Object && a.ParentNamespace == b.ParentNamespace && isInAnnotation(a) == isInAnnotation(b)
	return hasSamePlace && a.Document == b.Document
}

func isInAnnotation(cause *snapshot.Diagnostic) bool {
	return strings.HasSuffix(cause.Path, manifest.Annotation)
}

// readWithClosedBrackets reads a document that ends like "timeouts: {request: 5s".
func readWithClosedBrackets(cause *snapshot.Diagnostic) *Document {
	doc := parse(cause, closeBrackets(cause.Document), "")
	if doc != nil {
		text := strings.TrimSpace(cause.Document)
		doc.unclosed = text[strings.LastIndexByte(text, '\n')+1:]
	}
	return doc
}

const keyPattern = `\s*["']?[\w./-]+["']?:\s`

var (
	skippedField = regexp.MustCompile(`^` + keyPattern)
	// afterValue matches the text that follows a value: the next key, a closing bracket, a comment or the end of the line.
	afterValue = regexp.MustCompile(`(?m),` + keyPattern + `|\s*[\]}]|\s+#|\s*$`)
)

// readWithClosedList reads a document that lacks one "]", as in "hostnames: [a, b, c". Skipping the last entry would count as its removal.
func readWithClosedList(cause *snapshot.Diagnostic) *Document {
	text := cause.Document
	start := unclosedList(text)
	if start < 0 {
		return nil
	}
	for _, match := range afterValue.FindAllStringIndex(text[start:], parseBudget/len(text)) {
		end := start + match[0]
		if doc := parse(cause, text[:end]+"]"+text[end:], ""); doc != nil {
			doc.unclosed = strings.TrimSpace(text[strings.LastIndexByte(text[:start], '\n')+1 : end])
			return doc
		}
	}
	return nil
}

var listBracket = regexp.MustCompile(quotedText.String() + `|(?m:(^|\s)#.*)|[\[\]]`)

// unclosedList returns the index of the only "[" outside quotes and comments that has no "]", or -1.
func unclosedList(text string) int {
	var open []int
	for _, match := range listBracket.FindAllStringIndex(text, -1) {
		switch c := text[match[0]]; {
		case c == '[':
			open = append(open, match[0])
		case c == ']' && len(open) > 0:
			open = open[:len(open)-1]
		}
	}
	if len(open) != 1 {
		return -1
	}
	return open[0]
}

// readWithClosedQuote reads a route with one unclosed quote, as in `- {path: {value: "/a}}`. It leaves out other kinds,
// because the skipped text decides whether their guards close.
func readWithClosedQuote(cause *snapshot.Diagnostic) *Document {
	text := cause.Document
	tries := parseBudget / len(text)
	start := 0
	for line := range strings.Lines(text) {
		hasUnpairedQuote := strings.ContainsAny(quotedText.ReplaceAllString(line, ""), `"'`)
		// In {a: "1, b: "2"}, the unpaired quote is not the unclosed one.
		for i := 0; hasUnpairedQuote && i < len(line) && tries > 0; i++ {
			if line[i] != '"' && line[i] != '\'' {
				continue
			}
			tries--
			end := start + i + afterValue.FindStringIndex(line[i:])[0]
			doc := parse(cause, text[:end]+line[i:i+1]+text[end:], "")
			if doc != nil && doc.Ref.IsRoute() {
				return doc
			}
		}
		start += len(line)
	}
	return nil
}

// readWithoutOneEntry reads a document with one broken entry, such as a line that is indented with a tab.
func readWithoutOneEntry(cause *snapshot.Diagnostic) *Document {
	text := cause.Document
	bounds := entryBounds(text)
	tries := parseBudget / len(text)
	for i := len(bounds) - 1; i > 0 && len(bounds)-i <= tries; i-- {
		head, entry, tail := text[:bounds[i-1]], text[bounds[i-1]:bounds[i]], text[bounds[i]:]
		// The last entry of a line such as "{a: 1, b: 2}" takes the closing bracket with it.
		if strings.HasSuffix(head, ",") && !strings.HasSuffix(entry, ",") {
			head = closeBrackets(head)
		}
		if doc := parse(cause, head+tail, entry); doc != nil {
			return doc
		}
	}
	return nil
}

// readLongestPrefix reads a document with several broken entries, such as a merge conflict, up to the first of them.
func readLongestPrefix(cause *snapshot.Diagnostic) *Document {
	text := cause.Document
	var ends []int
	spent := 0
	for _, end := range entryBounds(text) {
		spent += end
		if spent > parseBudget {
			break
		}
		ends = append(ends, end)
	}
	for _, end := range slices.Backward(ends) {
		if doc := parse(cause, closeBrackets(text[:end]), text[end:]); doc != nil {
			return doc
		}
	}
	return nil
}

// entryBounds returns 0 and the end of each entry. An entry ends at a line break or a comma.
func entryBounds(text string) []int {
	bounds := []int{0}
	for i := range len(text) {
		if text[i] == '\n' || text[i] == ',' || i == len(text)-1 {
			bounds = append(bounds, i+1)
		}
	}
	return bounds
}

// parse returns nil unless the text, which is the document of cause without skipped, is valid YAML and identifies one object.
func parse(cause *snapshot.Diagnostic, text, skipped string) *Document {
	var docs []manifest.Document
	inAnnotation := isInAnnotation(cause)
	if inAnnotation {
		docs = manifest.Annotations(&snapshot.Object{Ref: cause.Object, Annotations: map[string]string{manifest.Annotation: text}})
	} else {
		docs = manifest.Documents("", []byte(text))
	}
	if len(docs) != 1 || docs[0].Err != nil {
		return nil
	}
	if skipped == "" { // Otherwise the real kind or name may be in the skipped text.
		docs[0].JSON = completeIdentity(docs[0].JSON)
	}
	doc := newDocument(docs[0].JSON, skipped)
	if doc == nil {
		return nil
	}
	doc.text = cause.Document
	doc.isEmbedded = inAnnotation || cause.ParentNamespace != ""
	if !doc.isEmbedded {
		doc.readEmbedded()
	}
	return doc
}

// newDocument returns nil if the JSON text does not identify an object.
func newDocument(text []byte, skipped string) *Document {
	doc := &Document{json: text, skipped: skipped}
	if o, errors := api.Decode(doc.json, snapshot.Source{}, nil); o != nil {
		doc.Ref = o.Ref
	} else if len(errors) > 0 {
		doc.Ref = errors[0].Object
	}
	if doc.Ref.Name == "" || doc.Ref.Kind == "" {
		return nil
	}
	doc.keepPolicyNames(skipped)
	if object.IsRoutePolicy(doc.Ref) {
		doc.moveSpecOutOfMetadata()
	}
	doc.UID, _ = lookup(decodeJSON(doc.json), "metadata", "uid").(string)
	return doc
}

// moveSpecOutOfMetadata recovers the targets and guards of a RoutePolicy whose line "spec:" is missing or indented.
func (doc *Document) moveSpecOutOfMetadata() {
	body := decodeJSON(doc.json)
	if body["spec"] != nil {
		return
	}
	metadata, _ := body["metadata"].(map[string]any)
	spec, _ := metadata["spec"].(map[string]any)
	if spec == nil {
		spec = map[string]any{}
	}
	for name, value := range metadata {
		if isTargetField(name) || isGuard(name) || isExemption(name) || slices.Contains(strictSettings, name) {
			spec[name] = value
		}
	}
	if len(spec) > 0 {
		body["spec"] = spec
		doc.json = encodeJSON(body)
	}
}

var quotedText = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|'[^'\n]*'`)

// closeBrackets completes the flow collections that are open at the end of the text.
func closeBrackets(text string) string {
	var open []byte
	for _, c := range []byte(quotedText.ReplaceAllString(text, "")) {
		switch {
		case c == '{':
			open = append(open, '}')
		case c == '[':
			open = append(open, ']')
		case len(open) > 0 && c == open[len(open)-1]:
			open = open[:len(open)-1]
		}
	}
	slices.Reverse(open)
	return strings.TrimRight(text, ", \r\n") + string(open) + "\n"
}

// notInEffect matches comments and unresolved merge conflicts.
var notInEffect = regexp.MustCompile(`(?ms)(^|\s)#[^\n]*|^<{7}.*?^>{7}`)
