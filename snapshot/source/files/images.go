package files

import (
	"encoding/json"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/chancery-gateway/chancery/snapshot/manifest"
)

var (
	// imageValue matches the paths of the values that only select a container image.
	imageValue = regexp.MustCompile(`(?i)image(\.?tag|\.digest|\.repository)?$|^\.appVersion$`)
	imageLine  = regexp.MustCompile(`(?m)^([ -]*image:) [^{\n]*$`)
)

// WithoutImages returns a form of a chart's file that stays the same if only a container image changes. Use it for digests.
func WithoutImages(name string, text []byte) []byte {
	if !hasManifestExtension(name) {
		return text
	}
	if strings.Contains(filepath.ToSlash(name), "templates/") {
		return imageLine.ReplaceAll(text, []byte("$1"))
	}
	var values map[string]any
	docs := manifest.Documents(name, text)
	if len(docs) != 1 || json.Unmarshal(docs[0].JSON, &values) != nil {
		return text
	}
	clearImages("", values)
	text, _ = json.Marshal(values) // only plain values
	return text
}

func clearImages(path string, values map[string]any) {
	for key, value := range values {
		switch value := value.(type) {
		case map[string]any:
			clearImages(path+"."+key, value)
		case string, float64:
			if imageValue.MatchString(path + "." + key) {
				values[key] = ""
			}
		}
	}
}
