package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// keyFlag is a flag that selects keys. It refuses a second value, which would silently replace the
// first one.
type keyFlag struct {
	value *string
	isSet bool
}

func (f *keyFlag) String() string { return *f.value }
func (*keyFlag) Type() string     { return "string" }

func (f *keyFlag) Set(value string) error {
	if f.isSet {
		return errors.New("use it only once, and run the command for each prefix or range")
	}
	*f.value, f.isSet = value, true
	return nil
}

// boundFlags adds the flags for the bounds of a range.
func boundFlags(cmd *cobra.Command, start, end *string) {
	cmd.Flags().Var(&keyFlag{value: start}, "start", "only this key and higher ones")
	cmd.Flags().Var(&keyFlag{value: end}, "end", "only keys below this one")
}

func (k *kvctl) countCommand() *cobra.Command {
	var keys client.Range
	cmd := &cobra.Command{
		Use:     "count [PREFIX]",
		Short:   "Print the number of all keys, or of those with a prefix",
		Long:    "Print the number of all keys, or of those with a prefix.\n--timeout limits each request, not the whole count.",
		Example: "  kvctl count user:\n  kvctl count --start log/2025 --end log/2026",
		Args:    optional("PREFIX"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				keys.Prefix = args[0]
			}
			c, err := k.newClient(k.timeout)
			if err != nil {
				return err
			}
			defer c.Close()
			n, err := c.Count(cmd.Context(), keys)
			if err == nil {
				_, err = fmt.Fprintln(k.stdout, n)
			}
			return rangeError(err)
		},
	}
	boundFlags(cmd, &keys.Start, &keys.End)
	return cmd
}

// rangeDeletion holds the flags with which del deletes many keys.
type rangeDeletion struct {
	keys client.Range
	client.DeleteRangeOptions
}

func (d *rangeDeletion) register(cmd *cobra.Command) {
	cmd.Flags().Var(&keyFlag{value: &d.keys.Prefix}, "prefix", "delete all keys with this prefix")
	boundFlags(cmd, &d.keys.Start, &d.keys.End)
	cmd.Flags().BoolVar(&d.DryRun, "dry-run", false, "print how many keys would be deleted, and delete none")
}

// check checks the command line of del. An unset variable in a script must not widen the range.
// With quotes it leaves an empty value, and without them the next flag becomes the value.
func (d *rangeDeletion) check(cmd *cobra.Command, args []string) error {
	flags, many := cmd.Flags(), false
	for _, name := range []string{"prefix", "start", "end"} {
		if !flags.Changed(name) {
			continue
		}
		value := flags.Lookup(name).Value.String()
		next, _, _ := strings.Cut(value, "=")
		if many = true; value == "" || strings.HasPrefix(next, "--") && flags.Lookup(next[2:]) != nil {
			return fmt.Errorf("--%s is %q, and nothing was deleted: give it a value", name, value)
		}
	}
	switch {
	case !many && flags.Changed("dry-run"):
		return errors.New("--dry-run needs --prefix, or --start and --end")
	case !many:
		return named("KEY")(cmd, args)
	case len(args) > 0:
		return fmt.Errorf("unexpected argument %q: give either KEY or a range (quote values that contain spaces)", args[0])
	case flags.Changed("if-version"):
		return errors.New("--if-version is for one KEY: leave it out")
	case d.keys.Prefix == "" && (d.keys.Start == "" || d.keys.End == ""):
		return errors.New("the range is open, and nothing was deleted: give --prefix, or both --start and --end")
	}
	return nil
}

func (k *kvctl) deleteRange(ctx context.Context, d rangeDeletion) error {
	c, err := k.newClient(k.timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	n, err := c.DeleteRange(ctx, d.keys, d.DeleteRangeOptions)
	if errors.Is(err, api.ErrOutcomeUnknown) {
		return fmt.Errorf("%w\nAt least %d keys are deleted. Run the command again to delete the rest", err, n)
	} else if err != nil {
		return rangeError(err)
	}
	if d.DryRun {
		fmt.Fprintln(k.stderr, "Dry run: nothing was deleted. The number of keys in the range is:")
	}
	_, err = fmt.Fprintln(k.stdout, n)
	return err
}

// rangeError makes a bound that is too long a usage error.
func rangeError(err error) error {
	if errors.Is(err, api.ErrTooLarge) {
		return usage(err)
	}
	return err
}
