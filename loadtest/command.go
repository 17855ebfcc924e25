package main

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/internal/base/version"
	"github.com/skshohagmiah/clusterkit/internal/cli/notation"
)

// Exit codes.
const (
	exitOK          = 0
	exitFailed      = 1
	exitUsage       = 2
	exitUnavailable = 4
	exitDenied      = 6
	exitInterrupted = 130
)

// exitError is an error that sets the exit code of the program.
type exitError struct {
	code int
	err  error
}

func (e *exitError) Error() string { return e.err.Error() }
func (e *exitError) Unwrap() error { return e.err }

// run runs the program and returns its exit code. Results go to stdout,
// everything else to stderr.
func run(ctx context.Context, args []string, getenv func(string) string, stdout, stderr io.Writer) int {
	started := false
	root := &cobra.Command{
		Use:   "loadtest",
		Short: "Put load on a cluster and check that no acknowledged write is lost",
		Long: "Put load on a cluster and check that no acknowledged write is lost.\n\n" +
			"Exit codes: 0 all checks passed, 1 a check failed, 2 wrong usage, 4 cluster unavailable,\n6 not authenticated or not allowed, 130 interrupted.",
		Version:          version.String(),
		Args:             needsCommand,
		Run:              func(*cobra.Command, []string) {},
		SilenceErrors:    true,
		SilenceUsage:     true,
		PersistentPreRun: func(*cobra.Command, []string) { started = true },
	}
	root.AddCommand(runCommand(getenv, stdout, stderr), clusterCommand(getenv, stdout, stderr), demoCommand(stdout), queueDemoCommand(stdout), faultsCommand(stdout), checkCommand(stdout), compareCommand(stdout, stderr), compareReleaseCommand(stdout, stderr))
	root.AddCommand(sweepCommand(stdout))
	notation.ApplyAll(root)
	root.SetVersionTemplate("loadtest {{.Version}}\n")
	root.SetFlagErrorFunc(flagError)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitOK
	}
	fmt.Fprintln(stderr, "loadtest:", err)
	var coded *exitError
	switch {
	case errors.As(err, &coded):
		return coded.code
	case !started:
		fmt.Fprintf(stderr, "See %s --help.\n", cmd.CommandPath())
		return exitUsage
	case ctx.Err() != nil:
		return exitInterrupted
	default:
		return exitFailed
	}
}

// needsCommand rejects a command line without a known command.
func needsCommand(_ *cobra.Command, args []string) error {
	missing := "the command is missing"
	if len(args) > 0 {
		missing = fmt.Sprintf("unknown command %q", args[0])
	}
	return fmt.Errorf("%s, use one of: run, cluster, demo, faults, check, compare, compare-release, sweep, demo-queues", missing)
}

// flagError returns a message that names the invalid flag and what to use
// instead.
func flagError(_ *cobra.Command, err error) error {
	if e, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		switch kind := e.GetFlag().Value.Type(); kind {
		case "size":
			return fmt.Errorf("--%s: %w", e.GetFlag().Name, errors.Unwrap(e))
		case "bool", "duration", "float64", "int", "uint64":
			return fmt.Errorf("--%s is %q: %w", e.GetFlag().Name, e.GetValue(), errors.Unwrap(e))
		default:
			return fmt.Errorf("--%s is %q: use a value of type %s", e.GetFlag().Name, e.GetValue(), kind)
		}
	}
	return err
}
