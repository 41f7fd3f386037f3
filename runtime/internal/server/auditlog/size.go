package auditlog

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/abbreviate"
)

// Container runtimes split a line at 16 KiB. A record has at most three long names, of which JSON can escape each byte as six. With
// maxContentBytes of findings, routes or settings, it stays below that size.
const (
	maxNameBytes    = 400
	maxUIDBytes     = 40
	maxContentBytes = 8 << 10
)

func encode(value any) json.RawMessage {
	text, _ := json.Marshal(value) // The values are plain data.
	return text
}

// split returns the lines of a record.
func split(r record) []record {
	var parts []record
	for _, findings := range batches(r.Findings) {
		r.Findings = findings
		parts = append(parts, r)
	}
	for _, routes := range batches(r.Routes) {
		r.Routes = routes
		parts = append(parts, r)
	}
	if len(parts) <= 1 {
		return []record{r}
	}
	for i := range parts {
		parts[i].Part = i + 1
		parts[i].Parts = len(parts)
	}
	return parts
}

// batches divides results of encodeAbridged into groups that fit a line.
func batches(items []json.RawMessage) (all [][]json.RawMessage) {
	size := 0
	for _, item := range items {
		if all == nil || size+len(item) > maxContentBytes {
			all = append(all, nil)
			size = 0
		}
		last := len(all) - 1
		all[last] = append(all[last], item)
		size += len(item) + len(",")
	}
	return all
}

// encodeAbridged returns at most maxContentBytes of JSON for a struct. If necessary, it shortens the longest lists and texts.
func encodeAbridged(value any) json.RawMessage {
	text := encode(value)
	if len(text) <= maxContentBytes {
		return text
	}
	var tree any
	_ = json.Unmarshal(text, &tree) // encode has just written it.
	for limit := maxContentBytes / 2; len(text) > maxContentBytes && limit > 0; limit /= 2 {
		text = encode(abridge(tree, limit))
	}
	return text
}

// abridge shortens each text to limit bytes, and each list or map to a proportional number of entries.
func abridge(value any, limit int) any {
	// A map keeps as many keys as any struct here has fields, so only a map of user-defined keys is cut.
	const bytesPerEntry, minKeys = 16, 20
	switch value := value.(type) {
	case string:
		return abridgeText(value, limit)
	case []any:
		var kept []any
		for _, item := range value[:min(len(value), limit/bytesPerEntry)] {
			kept = append(kept, abridge(item, limit))
		}
		if len(kept) < len(value) {
			kept = append(kept, omission(len(value)-len(kept), value))
		}
		return kept
	case map[string]any:
		kept := map[string]any{}
		for _, key := range slices.Sorted(maps.Keys(value)) {
			if len(kept) == max(minKeys, limit/bytesPerEntry) {
				kept[abbreviate.Ellipsis] = omission(len(value)-len(kept), value)
				break
			}
			kept[abbreviate.Text(key, max(limit, 2*bytesPerEntry))] = abridge(value[key], limit)
		}
		return kept
	}
	return value
}

// abridgeText keeps the entries of a list whole, such as those of "allow 10.0.0.0/8, 10.1.0.0/16". A cut one would be another range.
func abridgeText(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	end := strings.LastIndex(text[:limit], ", ")
	if end < 0 {
		return abbreviate.Text(text, limit) + " " + digest(text)
	}
	return text[:end] + " " + omission(strings.Count(text[end:], ", "), text)
}

func omission(count int, whole any) string {
	return fmt.Sprintf("and %d more %s", count, digest(whole))
}

// digest makes an edit of an omitted part change the record.
func digest(whole any) string { return fmt.Sprintf("(sha256:%.8x)", sha256.Sum256(encode(whole))) }
