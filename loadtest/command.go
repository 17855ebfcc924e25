package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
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
		Short: "Benchmark a cluster and verify that no acknowledged write is lost",
		Long: `Benchmark a cluster and verify that no acknowledged write is lost.

Every command except "cluster" ends with one line that says PASS or FAIL and gives the reason.

Exit codes: 0 passed, 1 failed, 2 invalid usage, 4 cluster unavailable,
6 authentication failed or permission denied, 130 interrupted.`,
		Version:          diagnostic.Version(),
		Args:             needsCommand,
		Run:              func(*cobra.Command, []string) {},
		SilenceErrors:    true,
		SilenceUsage:     true,
		PersistentPreRun: func(*cobra.Command, []string) { started = true },
	}
	v := new(verdict)
	withVerdict := []*cobra.Command{
		runCommand(v, getenv, stdout, stderr),
		cleanupCommand(v, getenv, stderr),
		demoCommand(v, stdout),
		queueDemoCommand(v, stdout),
		faultsCommand(v, stdout),
		checkCommand(v, stdout),
		compareCommand(v, stdout, stderr),
		compareReleaseCommand(v, stdout, stderr),
		sweepCommand(v, stdout),
	}
	root.AddCommand(withVerdict...)
	root.AddCommand(clusterCommand(getenv, stdout, stderr))
	cli.UseNotationInAll(root)
	root.SetVersionTemplate("loadtest {{.Version}}\n")
	root.SetFlagErrorFunc(flagError)
	root.SetArgs(args)
	root.SetOut(stdout)
	root.SetErr(stderr)
	cmd, err := root.ExecuteContextC(ctx)
	if err != nil {
		fmt.Fprintln(stderr, "loadtest:", err)
	}
	code := exitCode(ctx, err)
	verdictOut := stdout
	if err != nil && !started {
		fmt.Fprintf(stderr, "See %s --help.\n", cmd.CommandPath())
		code = exitUsage
		verdictOut = stderr // a command line that cannot be parsed leaves stdout empty
	}
	if slices.Contains(withVerdict, cmd) {
		v.write(verdictOut, code, err)
	}
	return code
}

// exitCode returns the exit code for the result of a command.
func exitCode(ctx context.Context, err error) int {
	var coded *exitError
	switch {
	case err == nil:
		return exitOK
	case errors.As(err, &coded):
		return coded.code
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
	return fmt.Errorf("%s, use one of: run, cluster, demo, faults, check, compare, compare-release, sweep, demo-queues, cleanup", missing)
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
