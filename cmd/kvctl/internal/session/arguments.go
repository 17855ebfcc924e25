package session

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"
)

// neverEmpty are the arguments that become a part of a path. An empty one would address something else.
var neverEmpty = []string{"NODE", "PARTITION", "NAME", "FILE"}

// Named requires exactly the named arguments. The error names the missing one.
func Named(names ...string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		switch {
		case len(args) < len(names):
			return fmt.Errorf("%s is missing: %s", names[len(args)], cmd.UseLine())
		case len(args) > len(names):
			return fmt.Errorf("unexpected argument %q: %s (quote arguments that contain spaces)", args[len(names)], cmd.UseLine())
		}
		for i, name := range names {
			if args[i] == "" && slices.Contains(neverEmpty, name) {
				return fmt.Errorf("%s is empty: %s", name, cmd.UseLine())
			}
		}
		return nil
	}
}

// Optional allows one argument, which may be empty, or none.
func Optional(name string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) <= 1 {
			return nil
		}
		return Named(name)(cmd, args)
	}
}
