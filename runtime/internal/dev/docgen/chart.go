package docgen

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

var (
	commentMark = regexp.MustCompile(`(?m)^# ?`)
	manualPage  = regexp.MustCompile(`docs/([\w/-]+\.md(#[\w-]+)?)`)
)

// ChartValues returns the page of the chart's values.yaml. The comment above a key describes it, and the file's last paragraph
// lists the values without effect.
func ChartValues(text string) (string, error) {
	var document yaml.Node
	if err := yaml.Unmarshal([]byte(text), &document); err != nil {
		return "", fmt.Errorf("decoding the chart's values: %w", err)
	}
	p := newPage("Chart values", "These are the defaults of [values.yaml](../../runtime/deploy/chart/values.yaml). "+
		"The [installation](../guides/install.md) adds other values files.\n"+
		"A value with the name of a Kubernetes field, such as `tolerations`, sets that field.")
	p.table("Value", "Default", "Description")
	err := p.values("", document.Content[0])
	paragraphs := strings.Split(strings.TrimSpace(text), "\n\n")
	ignored := commentMark.ReplaceAllString(paragraphs[len(paragraphs)-1], "")
	p.block("## Values without effect\n\n%s", strings.Replace(ignored, "\n", "\n\n", 1))
	return p.String(), err
}

// values adds the rows for the keys of a mapping.
func (p *page) values(prefix string, mapping *yaml.Node) (err error) {
	for pair := range slices.Chunk(mapping.Content, 2) {
		path, value := prefix+pair[0].Value, pair[1]
		description := manualPage.ReplaceAllString(prose(commentMark.ReplaceAllString(pair[0].HeadComment, "")), "[$1](../$1)")
		if value.Kind == yaml.MappingNode && value.Style != yaml.FlowStyle {
			if description != "" {
				p.row(code(path), "", description)
			}
			err = errors.Join(err, p.values(path+".", value))
			continue
		}
		value.Style |= yaml.FlowStyle
		preset, encodeErr := yaml.Marshal(value)
		err = errors.Join(err, encodeErr)
		p.row(code(path), code(strings.TrimSpace(string(preset))), description)
	}
	return err
}
