package session

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// keySelectors are the flags for which a second value could mean a second range. For all other flags the
// last value wins, so that a wrapper script can set defaults.
var keySelectors = []string{"prefix", "start", "end"}

// CheckFlags returns an error if cmd would misread a flag of the command line. That happens in two ways:
//
//	--prefix $P --dry-run       an empty variable turns the next flag into a value
//	--prefix a --prefix b       the keys of the first prefix are left out
func CheckFlags(cmd *cobra.Command, commandLine []string) error {
	if cmd.DisableFlagParsing {
		return nil
	}
	_, words, err := cmd.Root().Find(commandLine)
	if err != nil {
		return err
	}
	seen := map[string]string{}
	// A parsed flag has only its last value, so this parses the words again. It sets no flag.
	return cmd.Flags().ParseAll(words, func(f *pflag.Flag, value string) error {
		_, isList := f.Value.(pflag.SliceValue)
		earlier, repeated := seen[f.Name]
		seen[f.Name] = value
		switch {
		case namesFlag(cmd, value) && !slices.Contains(words, "--"+f.Name+"="+value):
			return fmt.Errorf("--%s is followed by the flag %s: give it a value, or write --%[1]s=%[2]s if that is the value", f.Name, value)
		case repeated && value != earlier && !isList && slices.Contains(keySelectors, f.Name):
			return fmt.Errorf("--%s is both %q and %q: use it only once", f.Name, earlier, value)
		default:
			return nil
		}
	})
}

// namesFlag reports whether a word is a long flag of cmd, as in --dry-run or --db=1. A short one such as
// -o may well be the prefix of a key.
func namesFlag(cmd *cobra.Command, word string) bool {
	word, _, _ = strings.Cut(word, "=")
	name, isLong := strings.CutPrefix(word, "--")
	return isLong && cmd.Flags().Lookup(name) != nil
}

// NotEmpty returns a usage error if a flag is given with an empty value. It is for the flags that restrict
// a command, where an unset variable in a script must not lift the restriction.
func NotEmpty(flags *pflag.FlagSet, name string) error {
	f := flags.Lookup(name)
	values := []string{f.Value.String()}
	if list, isList := f.Value.(pflag.SliceValue); isList {
		values = list.GetSlice()
	}
	if f.Changed && slices.Contains(values, "") {
		return Usage(fmt.Errorf("--%s is empty: give it a value, or omit it", name))
	}
	return nil
}
