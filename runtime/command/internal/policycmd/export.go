package policycmd

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/chancery-gateway/chancery/policies/engine"
	"github.com/chancery-gateway/chancery/policies/library"
	"github.com/chancery-gateway/chancery/policies/schema"
	"github.com/chancery-gateway/chancery/runtime/command/internal/cli"
)

func exportCommand(env *cli.Env) *cobra.Command {
	var editorOnly bool
	c := &cobra.Command{
		Use:   "export DIR",
		Short: "Write the capabilities, schemas and library source for OPA tools and editors",
		Long: `Writes capabilities.json (the builtins that policies may call), test-capabilities.json (which adds print),
schemas/NAME.json and library/*.rego to DIR. Existing files with these names are replaced.

With --schema DIR/schemas, OPA checks a policy against the schema that its METADATA names, such as schema.route.

For Regal and its editor extensions, it also writes .regal/config.yaml, and an input.json from which they complete the
fields of input. It never replaces these two files. They apply to the Rego files in DIR and below it.

In a policy directory, pass --editor. Without that flag, keep DIR outside --policies, where the library would be
enforced.`,
		Example: `  chancery policy export --editor guardrails/
  chancery policy export .opa
  opa check --capabilities .opa/capabilities.json --schema .opa/schemas/route.json guardrails/slow.rego
  opa test --capabilities .opa/test-capabilities.json guardrails/ .opa/library/`,
		Args: cli.ArgRange(1, 1, "one DIR"),
		RunE: func(_ *cobra.Command, args []string) error {
			n, err := exportForEditor(env.Err, args[0], !editorOnly)
			if err == nil && !editorOnly {
				var more int
				more, err = exportForOPA(args[0])
				n += more
			}
			if err != nil {
				return cli.Usage("exporting to %s: %w", args[0], err)
			}
			_, err = fmt.Fprintf(env.Out, "%d files written to %s\n", n, args[0])
			return err
		},
	}
	c.Flags().BoolVar(&editorOnly, "editor", false, "Write only the files for Regal and editors, which change no policy decision.")
	return c
}

// exportForOPA returns the number of files that it wrote.
func exportForOPA(dir string) (int, error) {
	documents := map[string]any{"capabilities.json": engine.Capabilities(), "test-capabilities.json": engine.TestCapabilities()}
	for name, s := range schema.All() {
		documents["schemas/"+name+".json"] = s
	}
	files := map[string][]byte{}
	for name, document := range documents {
		text, err := json.MarshalIndent(document, "", "  ")
		if err != nil {
			return 0, err
		}
		files[name] = append(text, '\n')
	}
	for _, m := range library.Modules() {
		files[m.File] = m.Text
	}
	for name, text := range files {
		if err := writeExported(filepath.Join(dir, name), text); err != nil {
			return 0, err
		}
	}
	return len(files), nil
}

func writeExported(path string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	return os.WriteFile(path, text, 0o644)
}
