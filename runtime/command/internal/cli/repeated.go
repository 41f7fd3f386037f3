package cli

import (
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// RejectRepeatedFlags returns a usage error if the arguments give different values to a flag that is not a list. pflag would
// silently keep the last.
func RejectRepeatedFlags(c *cobra.Command, args []string) (repeated error) {
	if c.DisableFlagParsing {
		return nil
	}
	flags := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.SetNormalizeFunc(c.GlobalNormalizationFunc())
	flags.AddFlagSet(c.LocalFlags())
	flags.AddFlagSet(c.InheritedFlags())
	values := map[string]string{}
	// ParseAll sets no flag. Cobra reports its errors, when it parses the arguments again.
	_ = flags.ParseAll(args, func(f *pflag.Flag, value string) error {
		_, isList := f.Value.(pflag.SliceValue)
		earlier, isRepeated := values[f.Name]
		if isRepeated && !isList && earlier != value {
			repeated = Usage("--%s is given more than once, but takes one value; remove all but one", f.Name)
		}
		values[f.Name] = value
		return repeated
	})
	return repeated
}
