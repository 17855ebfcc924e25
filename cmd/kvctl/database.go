package main

import (
	"strconv"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// databaseFlag is the value of --db.
type databaseFlag struct {
	number int
	given  bool
}

func (f *databaseFlag) String() string { return strconv.Itoa(f.number) }

func (*databaseFlag) Type() string { return "number" }

func (f *databaseFlag) Set(text string) (err error) {
	f.number, err = bulk.ParseDatabase(text)
	f.given = true
	return err
}

// withDatabase adds --db to commands.
func (k *kvctl) withDatabase(commands ...*cobra.Command) []*cobra.Command {
	for _, cmd := range commands {
		cmd.Flags().Var(&k.database, "db", "use only this database, as SELECT of Redis does")
	}
	return commands
}
