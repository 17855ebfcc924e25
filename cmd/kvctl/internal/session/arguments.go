package session

import (
	"fmt"

	"github.com/spf13/cobra"
)

// Named requires exactly the named arguments. The error names the missing one.
func Named(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return fmt.Errorf("%s is missing: %s", names[len(args)], cmd.UseLine())
		case len(args) > len(names):
			return fmt.Errorf("unexpected argument %q: %s (quote arguments that contain spaces)", args[len(names)], cmd.UseLine())
		}
		return nil
	}
}

// Optional allows one argument or none.
func Optional(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		return Named(name)(cmd, args)
	}
}
