package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/cmd/internal/setting"
	"github.com/skshohagmiah/clusterkit/internal/version"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	endpointsVar     = "KVCTL_ENDPOINTS"
	defaultEndpoints = "127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082"
)

// noticeDelay is how long kvctl waits before it prints that it is still waiting.
const noticeDelay = time.Second

// kvctl is the state that all commands share.
type kvctl struct {
	getenv         func(string) string
	stdin          io.Reader
	stdout, stderr io.Writer
	endpoints      []string
	timeout        time.Duration
}

// run runs the program and returns its exit code. Data goes to stdout, and
// everything else to stderr.
func run(ctx context.Context, args []string, getenv func(string) string, stdin io.Reader, stdout, stderr io.Writer) int {
	stdout, stderr = protect(stdout), protect(stderr)
	k := &kvctl{getenv: getenv, stdin: stdin, stdout: stdout, stderr: stderr}
	started := false
	root := k.rootCommand()
	root.PersistentPreRun = func(*cobra.Command, []string) { started = true }
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	if status, ok := errors.AsType[exitStatus](err); ok {
		return int(status) // the command of kvctl lock has said why
	}
	fmt.Fprintln(stderr, "kvctl:", strings.TrimPrefix(err.Error(), errUsage.Error()+": "))
	if strings.Contains(err.Error(), "malformed HTTP") {
		fmt.Fprintln(stderr, "This port does not speak HTTP. Use the HTTP port of a node, which is 8080 by default.")
	}
	if errors.Is(err, api.ErrUnauthenticated) {
		fmt.Fprintln(stderr, "Use kvctl login with the token of a user, which kvctl user create prints.")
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
		Long:          "Read and write keys, and manage the cluster.\n\n" + exitCodeHelp,
		Version:       version.String(),
		Args:          needsCommand,
		Run:           func(*cobra.Command, []string) {},
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.SetVersionTemplate("kvctl {{.Version}}\n")
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(helpCommand())
	endpoints := strings.Split(defaultEndpoints, ",")
	if v := setting.FromEnv(k.getenv, endpointsVar).Value; v != "" {
		endpoints = strings.Split(v, ",")
	} else if s, _ := k.remembered(); len(s.Endpoints) > 0 {
		endpoints = s.Endpoints
	}
	f := root.PersistentFlags()
	f.StringSliceVar(&k.endpoints, "endpoints", endpoints, "nodes to connect to, as host:port,... (environment: "+endpointsVar+"; default: those of kvctl login)")
	f.DurationVar(&k.timeout, "timeout", 10*time.Second, "time limit of the command, including retries during a failover")
	addGroup(root, "Keys:", k.setCommand(), k.getCommand(), k.delCommand(), k.incrCommand(), k.appendCommand(), k.expireCommand(), k.mgetCommand(), k.scanCommand(), k.watchCommand(), k.lockCommand(), k.batchCommand())
	addGroup(root, "Cluster:", k.statusCommand(), k.backupCommand(), k.restoreCommand(), k.clusterCommand(), k.nodeCommand(), k.partitionCommand(), k.migrationCommand())
	addGroup(root, "Users and tokens:", k.userCommand(), k.tokenCommand(), k.loginCommand(), k.logoutCommand(), k.authorityCommand())
	addAliases(root)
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

// flagError rewrites a flag error so that it names the fix.
func flagError(_ *cobra.Command, err error) error {
	if _, ok := errors.AsType[*pflag.NotExistError](err); ok {
		return fmt.Errorf(`%w (put "--" before a key or value that begins with "-")`, err)
	}
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		use := "use a " + e.GetFlag().Value.Type()
		if e.GetFlag().Value.Type() == "duration" {
			use += ", like 10s"
		}
		if _, ok := e.GetFlag().Value.(*output); ok {
			use = errors.Unwrap(e).Error()
		}
		return fmt.Errorf("--%s is %q: %s", e.GetFlag().Name, e.GetValue(), use)
	}
	return err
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

// needsCommand returns an error for a command line without a valid subcommand.
func needsCommand(cmd *cobra.Command, args []string) error {
	var names []string
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			names = append(names, c.Name())
		}
	}
	if len(names) == 0 {
		return fmt.Errorf("unexpected argument %q", args[0])
	}
	if len(args) > 0 {
		return fmt.Errorf("unknown command %q, use one of: %s", args[0], strings.Join(names, ", "))
	}
	return fmt.Errorf("the command is missing, use one of: %s", strings.Join(names, ", "))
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
	said := make(chan struct{})
	notice := time.AfterFunc(noticeDelay, func() {
		defer close(said)
		fmt.Fprintf(k.stderr, "kvctl: still waiting, for up to %v\n", k.timeout)
	})
	defer func() {
		if !notice.Stop() {
			<-said
		}
	}()
	return do(ctx)
}

// newClient returns a client for the endpoints.
func (k *kvctl) newClient(timeout time.Duration) (*client.Client, error) {
	if err := k.check(); err != nil {
		return nil, err
	}
	login, err := k.credentials()
	if err != nil {
		return nil, err
	}
	c, err := client.New(client.Config{Endpoints: k.endpoints, Timeout: timeout, Token: login.Token, JoinToken: login.JoinToken})
	if err != nil {
		return nil, usage(fmt.Errorf("%s, or the token of kvctl login: %w", tokenVar, err))
	}
	return c, nil
}

// check checks the flags that all commands share.
func (k *kvctl) check() error {
	if err := (client.Config{Endpoints: k.endpoints}).Validate(); err != nil {
		return fmt.Errorf("%w: --endpoints or %s: %w", errUsage, endpointsVar, err)
	}
	if k.timeout <= 0 {
		return fmt.Errorf("%w: --timeout is %v: use a positive duration, like 10s", errUsage, k.timeout)
	}
	return nil
}
