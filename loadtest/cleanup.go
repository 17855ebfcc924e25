package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// abandonedWriteGrace is how long --cleanup waits after Ctrl-C. The store may still apply the writes
// that were in flight, and they would recreate deleted keys.
const abandonedWriteGrace = time.Second

func cleanupCommand(v *verdict, getenv func(string) string, stderr io.Writer) *cobra.Command {
	c := newConnection(getenv, stderr)
	var keys workload.KeyRange
	cmd := &cobra.Command{
		Use:   "cleanup",
		Short: "Delete the keys that an earlier run left in a store",
		Long: `Delete the keys that an earlier run left in a store.

"loadtest run" prints this command with the right flags. It deletes that run's keys by name,
touches no others, and is idempotent. It authenticates in the same way as "loadtest run".`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := keys.Validate(); err != nil {
				return &exitError{exitUsage, err}
			}
			store, err := c.open(cmd.Context())
			if err != nil {
				return c.explain(openError(err))
			}
			v.success, err = c.deleteKeys(cmd.Context(), store, keys)
			return c.explain(errors.Join(err, store.Close()))
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&keys.RunID, "run", "", "run ID, as in the key prefix loadtest/ID/ (required)")
	f.IntVar(&keys.Count, "keys", 0, "number of keys that the run wrote, including inserts (required)")
	c.addFlags(f)
	return cmd
}

// deleteKeys deletes the keys of a run, and describes the outcome. Its error has the exit code.
func (c *connection) deleteKeys(ctx context.Context, store target.Target, keys workload.KeyRange) (outcome string, err error) {
	wasEmpty, err := keys.Delete(ctx, store, c.store.Timeout)
	switch {
	case err == nil && wasEmpty:
		return fmt.Sprintf("nothing to delete: the store has none of the keys %v", keys), nil
	case err == nil:
		return fmt.Sprintf("deleted the keys %v", keys), nil
	case ctx.Err() != nil:
		return "", &exitError{exitInterrupted, errors.New("interrupted during cleanup")}
	default:
		return "", &exitError{exitUnavailable, fmt.Errorf("cleanup failed: %w", err)}
	}
}

// cleanUp deletes the keys of a run if --cleanup is set. Whenever keys may remain, it prints the
// command that deletes them.
func (r *loadRun) cleanUp(ctx context.Context, store target.Target, keys workload.KeyRange, stdout io.Writer) error {
	if keys.Count == 0 {
		return nil
	}
	if !r.cleanup {
		r.printLeftovers(stdout, keys)
		return nil
	}
	interrupted := ctx.Err() != nil
	if interrupted {
		r.printLeftovers(stdout, keys) // a second Ctrl-C ends the process without further output
		ctx = context.WithoutCancel(ctx)
		_ = sleep.For(ctx, abandonedWriteGrace)
	}
	fmt.Fprintf(stdout, "%-11s deleting %d keys under %s\n", "cleanup", keys.Count, keys.Prefix())
	outcome, err := r.deleteKeys(ctx, store, keys)
	if err == nil {
		fmt.Fprintf(stdout, "%-11s %s\n", "cleanup", outcome)
	} else if !interrupted {
		r.printLeftovers(stdout, keys)
	}
	return err
}

// printLeftovers names the keys of a run, and prints the command that deletes them. That command
// finds its token as the run did, so it contains no secret.
func (c *connection) printLeftovers(stdout io.Writer, keys workload.KeyRange) {
	instruction := "To delete them, run:"
	if c.store.Login != (identity.Login{}) {
		instruction = "To delete them, run this with the same credentials:"
	}
	words := []string{ownPath(), "cleanup", "--run", keys.RunID, "--keys", strconv.Itoa(keys.Count)}
	words = append(words, "--endpoints", strings.Join(c.endpoints, ","))
	if c.protocol != target.Client {
		words = append(words, "--target", c.protocol)
	}
	if c.store.Timeout > defaultTimeout {
		words = append(words, "--timeout", c.store.Timeout.String())
	}
	fmt.Fprintf(stdout, "%-11s up to %d under %s. %s\n", "keys left", keys.Count, keys.Prefix(), instruction)
	fmt.Fprintf(stdout, "%-11s %s\n", "", cli.ShellLine(words...))
}

// ownPath returns a path that starts this binary from the working directory.
func ownPath() string {
	self, err := os.Executable()
	if err != nil {
		return "loadtest"
	}
	return besideThis(filepath.Base(self))
}
