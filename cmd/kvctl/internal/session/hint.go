package session

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// A [Hint] points users of etcdctl and Consul to the equivalent kvctl command or flag.
//
// kvctl looks for a hint only after it has rejected a command line, so a hint cannot change the
// meaning of a valid one. Hints do not echo arguments, which may include a password.

// switches are the flags without a value that may precede a command.
var switches = []string{"cluster", "debug", "hex", "insecure-discovery", "insecure-skip-tls-verify", "insecure-transport"}

// CommandHint returns an error with a hint if args begin with an etcdctl or Consul command that kvctl
// does not have. Otherwise it returns nil. The longest matching command wins.
func CommandHint(args []string) error {
	words := operands(args)
	if len(words) > 0 && words[0] == "help" {
		words = words[1:]
	}
	const maxWords = 3
	for n := min(len(words), maxWords); n > 0; n-- {
		name := strings.Join(words[:n], " ")
		if advice := lookup(CommandHints, name); advice != "" {
			return fmt.Errorf("%q is not a kvctl command. %s", name, advice)
		}
	}
	return nil
}

// FlagHint returns the hint for a flag that cmd does not have, or "". The name has no dashes.
func FlagHint(cmd *cobra.Command, name string) string {
	if advice := lookup(FlagHints, cmd.Name()+" "+name); advice != "" {
		return advice
	}
	advice := lookup(FlagHints, name)
	if advice == useOutput && cmd.HasParent() && cmd.Flag("output") == nil {
		return "Omit it: this command has no -o flag to select an output format."
	}
	return advice
}

func lookup(table []Hint, name string) string {
	for _, row := range table {
		if slices.Contains(strings.Split(row.Names, ", "), name) {
			return row.Advice
		}
	}
	return ""
}

// operands returns the words that are neither flags nor flag values.
func operands(args []string) (words []string) {
	isValue := false
	for _, arg := range args {
		switch {
		case strings.HasPrefix(arg, "-"):
			isValue = !strings.Contains(arg, "=") && !slices.Contains(switches, strings.TrimLeft(arg, "-"))
		case isValue:
			isValue = false
		default:
			words = append(words, arg)
		}
	}
	return words
}
