package policycmd

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
	"github.com/chancery-gateway/chancery/runtime/internal/input/document"
	"github.com/chancery-gateway/chancery/runtime/internal/input/plain"
	"github.com/chancery-gateway/chancery/runtime/internal/system/reportformat"
)

func schemaCommand(env *cli.Env) *cobra.Command {
	var format string
	var kinds []string
	c := &cobra.Command{
		Use:   "schema [NAME]",
		Short: "Print the JSON schemas of policy inputs",
		Long:  "NAME is route, host, input (admission policies; see --kind), merge, or index (data.chancery.index).",
		Example: `  chancery policy schema route --format text
  chancery policy schema input --kind HTTPRoute
  chancery policy schema index`,
		Args: cli.ArgRange(0, 1, "one NAME"),
		RunE: func(_ *cobra.Command, args []string) error {
			all := schema.All()
			if len(kinds) > 0 {
				all["input"] = schema.Input(kinds, nil)
			}
			switch {
			case format != "json" && format != "text":
				return cli.Usage(`--format %q must be "json" or "text"`, format)
			case len(args) == 0 && format == "json":
				return reportformat.JSON(env.Out, all)
			case len(args) == 0:
				for _, name := range slices.Sorted(maps.Keys(all)) {
					fmt.Fprintf(env.Out, "# %s\n%s", name, schemaText(name, all[name]))
				}
				return nil
			}
			s, ok := all[args[0]]
			if !ok {
				return cli.Usage("unknown schema %q; must be one of %s", args[0], strings.Join(slices.Sorted(maps.Keys(all)), ", "))
			}
			if format == "text" {
				_, err := fmt.Fprint(env.Out, schemaText(args[0], s))
				return err
			}
			return reportformat.JSON(env.Out, s)
		},
	}
	c.Flags().StringSliceVar(&kinds, "kind", nil, "Object `kinds`, such as HTTPRoute,Gateway.")
	c.Flags().StringVar(&format, "format", "json", "Output `format`: json, or text with one field on each line.")
	return c
}

// schemaText lists the fields by their references in Rego.
func schemaText(name string, s schema.Schema) string {
	root := "input"
	if name == "index" {
		root = "data.chancery.index"
	}
	lines := map[string]string{}
	addFields(lines, root, plain.Decode(document.Encode(s)))
	delete(lines, root)
	return strings.Join(slices.Sorted(maps.Values(lines)), "\n") + "\n"
}

// addFields adds a line for a field and for each below it. Of the alternatives for several kinds, the first describes a field.
func addFields(lines map[string]string, path string, s any) {
	kind := fmt.Sprint(cmp.Or(plain.At(s, "type"), any("any")))
	if values := plain.At(s, "enum"); values != nil {
		kind += " " + string(document.Encode(values))
	}
	lines[path] = cmp.Or(lines[path], strings.TrimSpace(cli.Printable(path+"  "+kind+"  "+plain.TextAt(s, "description"))))
	properties, _ := plain.At(s, "properties").(plain.Object)
	for name, field := range properties {
		addFields(lines, path+"."+name, field)
	}
	for _, key := range []string{"items", "additionalProperties"} {
		if entry, ok := plain.At(s, key).(plain.Object); ok {
			addFields(lines, path+"[_]", entry)
		}
	}
	for _, alternative := range plain.ListAt(s, "anyOf") {
		addFields(lines, path, alternative)
	}
}
