package settings

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

// inputFlags are the flags of the commands that preview which the settings file can hold too. Other commands ignore these keys.
var inputFlags = []string{"follow", "offline", "local-copy", "destination", "var", "default-namespace", "with", "allow-unchecked"}

// fromFile is the annotation of a flag whose value comes from the settings file. It holds the file and line.
const fromFile = "from-settings-file"

// setInputFlag sets a flag from the settings file, unless the command line has set it. A repeatable flag takes a list, and one
// for NAME=VALUE also takes a map.
func setInputFlag(flags *pflag.FlagSet, name string, value *yaml.Node, at string) error {
	if name == "helm" {
		return &Problem{Source: at, Setting: name, Reason: "names a program to run, so it must be passed as the flag --helm"}
	}
	flag := flags.Lookup(name)
	if flag == nil || flag.Changed || flags.Lookup("follow") == nil {
		return nil
	}
	items, ok := flagValues(value)
	fitsFlag := len(items) == 1 || flag.Value.Type() == "stringArray"
	if !ok || !fitsFlag {
		return &Problem{Source: at, Setting: name, Reason: "has the wrong type", Want: "a value of --" + name + ", or a list if the flag can be repeated"}
	}
	for _, item := range items {
		if word, isBoolean := yamlBooleans[strings.ToLower(item)]; isBoolean && flag.Value.Type() == "bool" {
			item = word
		}
		if flag.Value.Set(item) != nil {
			return &Problem{Source: at, Setting: name, Value: item, Reason: "is not a valid " + flag.Value.Type()}
		}
	}
	return flags.SetAnnotation(name, fromFile, []string{at})
}

func flagValues(n *yaml.Node) (items []string, ok bool) {
	if text, isText := scalar(n).(string); isText {
		return []string{text}, true
	}
	for _, item := range n.Content {
		text, isText := scalar(item).(string)
		if !isText {
			return nil, false
		}
		items = append(items, text)
	}
	if n.Kind != yaml.MappingNode {
		return items, n.Kind == yaml.SequenceNode
	}
	var assignments []string
	for pair := range slices.Chunk(items, 2) {
		assignments = append(assignments, fmt.Sprintf("%s=%s", pair[0], pair[1]))
	}
	return assignments, true
}

// FileSource returns the line of the settings file that has set a flag, or "" if the file has not set it.
func FileSource(flag *pflag.Flag) string { return strings.Join(flag.Annotations[fromFile], "") }
