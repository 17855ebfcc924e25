package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/admin"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/keys"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/transfer"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

// kvctl is the session, with the root command and the completion as its methods.
type kvctl struct{ *session.Session }

// run runs the program and returns its exit code. Data goes to stdout, and
// everything else to stderr. dial opens the connections to nodes and buckets.
func run(ctx context.Context, args []string, getenv func(string) string, dial identity.DialFunc, stdin io.Reader, stdout, stderr io.Writer) int {
	stdout, stderr = session.Protect(stdout), session.Protect(stderr)
	k := &kvctl{session.New(getenv, dial, stdin, stdout, stderr)}
	started := false
	root := k.rootCommand()
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		err := cmp.Or(session.CheckFlags(cmd, args), cmd.ValidateFlagGroups())
		started = err == nil
		return err
	}
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	k.addCompletion(root) // after SetOut, because it keeps the writer
	if err := checkRedisSyntax(root, args); err != nil {
		fmt.Fprintln(stderr, "kvctl:", cmp.Or(session.CommandHint(args), err))
		return session.ExitUsage
	}
	// A backup or an import must not begin in one cluster and end in another.
	cmd, err := root.ExecuteContextC(clusterview.Pin(ctx))
	if err == nil {
		return session.ExitOK
	}
	if status, ok := errors.AsType[session.ExitStatus](err); ok {
		return int(status) // the command of kvctl lock has said why
	}
	if !started {
		err = cmp.Or(session.CommandHint(args), err)
	}
	fmt.Fprintln(stderr, "kvctl:", strings.TrimPrefix(err.Error(), session.ErrUsage.Error()+": "))
	stoppedWaiting := ctx.Err() != nil || errors.As(err, new(session.StoppedWaiting))
	if advice := k.Environment().Advice(err, k.Endpoints); advice != "" && !stoppedWaiting {
		fmt.Fprintln(stderr, advice)
	}
	if !started {
		fmt.Fprintf(stderr, "See %s --help.\n", cmd.CommandPath())
		return session.ExitUsage
	}
	return session.ExitCode(ctx, err)
}

func (k *kvctl) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "kvctl",
		Short:         "Read and write keys, and manage the cluster",
		Long:          "Read and write keys, and manage the cluster.\n\nIf the cluster requires authentication, set KVCTL_TOKEN or run kvctl login.\n\n" + session.ExitCodeHelp,
		Version:       diagnostic.Version(),
		Args:          session.NeedsCommand,
		Run:           func(*cobra.Command, []string) {},
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetVersionTemplate("kvctl {{.Version}}\n")
	root.SetFlagErrorFunc(session.FlagError)
	root.SetHelpCommand(helpCommand())
	f := root.PersistentFlags()
	f.StringSliceVar(&k.Endpoints, "endpoints", k.Environment().Endpoints(), connect.EndpointsHelp+"; saved by kvctl login")
	f.DurationVar(&k.Timeout, "timeout", session.DefaultTimeout, "command timeout, including retries during a failover; applies per request in long-running commands")
	var all session.Commands
	for _, some := range []session.Commands{keys.Commands(k.Session), admin.Commands(k.Session), transfer.Commands(k.Session), k.LoginCommands()} {
		all.Keys = append(all.Keys, some.Keys...)
		all.Cluster = append(all.Cluster, some.Cluster...)
		all.Users = append(all.Users, some.Users...)
	}
	addGroup(root, "Keys:", all.Keys...)
	addGroup(root, "Cluster:", all.Cluster...)
	addGroup(root, "Authentication:", all.Users...)
	root.AddCommand(versionCommand())
	session.AddQuotedKeys(root)
	addAliases(root)
	cli.UseNotationInAll(root)
	return root
}

// addGroup adds commands that the help lists under a title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, c := range commands {
		c.GroupID = title
	}
	root.AddCommand(commands...)
}

// versionCommand prints the same line as --version.
func versionCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the kvctl version",
		Args:  session.Named(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "kvctl", cmd.Root().Version)
			return err
		},
	}
}

// helpCommand is like cobra's, but returns an error for an unknown command.
func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [COMMAND]",
		Short: "Show help for a command",
		Args: func(cmd *cobra.Command, args []string) error {
			found, rest, err := cmd.Root().Find(args)
			if err == nil && len(rest) > 0 {
				err = session.NeedsCommand(found, rest)
			}
			return err
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			found, _, err := cmd.Root().Find(args)
			if err != nil {
				return err
			}
			found.InitDefaultHelpFlag()
			found.InitDefaultVersionFlag()
			return found.Help()
		},
	}
}
