package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/version"
	"github.com/skshohagmiah/clusterkit/internal/cli/connect"
	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// defaultTimeout is longer than a failover.
const defaultTimeout = 10 * time.Second

// kvctl is the state that all commands share.
type kvctl struct {
	getenv         func(string) string
	dial           identity.DialFunc
	stdin          io.Reader
	stdout, stderr io.Writer
	endpoints      []string
	timeout        time.Duration
	database       databaseFlag
	notices        *notices
}

// run runs the program and returns its exit code. Data goes to stdout, and
// everything else to stderr. dial opens the connections to nodes and buckets.
func run(ctx context.Context, args []string, getenv func(string) string, dial identity.DialFunc, stdin io.Reader, stdout, stderr io.Writer) int {
	stdout, stderr = protect(stdout), protect(stderr)
	k := &kvctl{getenv: getenv, dial: dial, stdin: stdin, stdout: stdout, stderr: stderr, notices: newNotices(stderr)}
	started := false
	root := k.rootCommand()
	root.PersistentPreRun = func(*cobra.Command, []string) { started = true }
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	k.addCompletion(root) // after SetOut, because it keeps the writer
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	if status, ok := errors.AsType[exitStatus](err); ok {
		return int(status) // the command of kvctl lock has said why
	}
	fmt.Fprintln(stderr, "kvctl:", strings.TrimPrefix(err.Error(), errUsage.Error()+": "))
	if advice := k.environment().Advice(err, k.endpoints); advice != "" && ctx.Err() == nil {
		fmt.Fprintln(stderr, advice)
	}
	if !started {
		fmt.Fprintf(stderr, "See %s --help.\n", cmd.CommandPath())
		return exitUsage
	}
	return exitCode(ctx, err)
}

func (k *kvctl) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:           "kvctl",
		Short:         "Read and write keys, and manage the cluster",
		Long:          "Read and write keys, and manage the cluster.\nKVCTL_TOKEN holds the token of a user; kvctl login saves one.\n\n" + exitCodeHelp,
		Version:       version.String(),
		Args:          needsCommand,
		Run:           func(*cobra.Command, []string) {},
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetVersionTemplate("kvctl {{.Version}}\n")
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(helpCommand())
	f := root.PersistentFlags()
	f.StringSliceVar(&k.endpoints, "endpoints", k.environment().Endpoints(), connect.EndpointsHelp+"; kvctl login saves them")
	f.DurationVar(&k.timeout, "timeout", defaultTimeout, "time limit of the command, including retries during a failover; for long commands, of each request")
	keys := k.withDatabase(
		k.setCommand(), k.getCommand(), k.delCommand(), k.incrCommand(), k.appendCommand(), k.expireCommand(), k.mgetCommand(),
		k.scanCommand(), k.countCommand(), k.watchCommand(), k.batchCommand(), k.runCommand(), k.importCommand(), k.exportCommand(),
	)
	keys = k.needStore(noKeys, append(keys, k.lockCommand())...)
	backups := k.needStore(noBackups, k.backupCommand(), k.restoreCommand())
	users := k.needStore(noUsers, k.userCommand(), k.loginCommand())
	reports := k.needStore(noRequests, k.busyCommand())
	addGroup(root, "Keys:", keys...)
	addGroup(root, "Cluster:", append(slices.Concat(backups, reports), k.statusCommand(), k.locateCommand(), k.clusterCommand(), k.nodeCommand(), k.partitionCommand(), k.migrationCommand())...)
	addGroup(root, "Users and tokens:", append(users, k.tokenCommand(), k.logoutCommand(), k.authorityCommand())...)
	addAliases(root)
	notation.ApplyAll(root)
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

// helpCommand is like cobra's, but returns an error for an unknown command.
func helpCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "help [COMMAND]",
		Short: "Show the help of a command",
		Args: func(cmd *cobra.Command, args []string) error {
			found, rest, err := cmd.Root().Find(args)
			if err == nil && len(rest) > 0 {
				err = needsCommand(found, rest)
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

// withClient calls do with a client for the endpoints. The timeout applies to do.
func (k *kvctl) withClient(ctx context.Context, do func(context.Context, *client.Client) error) error {
	c, err := k.newClient(k.timeout)
	if err != nil {
		return err
	}
	defer c.Close()
	return k.inTime(ctx, func(ctx context.Context) error { return do(ctx, c) })
}

// inTime calls do with the timeout. If that takes long, it tells the user for how long kvctl
// waits.
func (k *kvctl) inTime(ctx context.Context, do func(context.Context) error) error {
	if err := k.check(); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, k.timeout)
	defer cancel()
	defer k.notices.during(ctx, "still waiting, for up to %v", k.timeout)()
	return do(ctx)
}

// newClient returns a client for the endpoints. timeout limits each operation, and
// [kvctl.shouldRetry] its retries.
func (k *kvctl) newClient(timeout time.Duration) (*client.Client, error) {
	return k.newClientWith(client.Config{Timeout: timeout, ShouldRetry: k.shouldRetry})
}

// newClientWith adds the endpoints and the credentials to cfg, and returns its client.
func (k *kvctl) newClientWith(cfg client.Config) (*client.Client, error) {
	if err := k.check(); err != nil {
		return nil, err
	}
	login, err := k.credentials()
	if err != nil {
		return nil, err
	}
	cfg.Endpoints, cfg.Token, cfg.JoinToken = k.endpoints, login.Token, login.JoinToken
	cfg.Dial = k.dial
	c, err := client.New(cfg)
	if err != nil {
		return nil, usage(err)
	}
	return c.Database(k.database.number), nil
}

// check checks the flags that all commands share.
func (k *kvctl) check() error {
	if err := (client.Config{Endpoints: k.endpoints}).Validate(); err != nil {
		return fmt.Errorf("%w: --endpoints or %s: %w", errUsage, connect.EndpointsVar, err)
	}
	if k.timeout <= 0 {
		return fmt.Errorf("%w: --timeout is %v: use a positive duration, like 10s", errUsage, k.timeout)
	}
	return nil
}
