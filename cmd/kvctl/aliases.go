package main

import "github.com/spf13/cobra"

// aliases are other names that people try.
var aliases = map[string][]string{
	"set": {"put"}, "del": {"delete", "rm"}, "scan": {"ls", "list"}, "ls": {"list"},
	"node": {"nodes"}, "partition": {"partitions"}, "migration": {"migrations", "move", "moves"}, "user": {"users"},
}

// addAliases adds the aliases to all commands below cmd.
func addAliases(cmd *cobra.Command) {
	for _, c := range cmd.Commands() {
		c.Aliases = aliases[c.Name()]
		addAliases(c)
	}
}
