package harness

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// Kvctl runs kvctl against some nodes.
type Kvctl struct {
	// Program is the path of kvctl. "" is that of [Program].
	Program   string
	Endpoints []string
	// Token is the join token, if the cluster has one.
	Token string
}

// Try returns the standard output of a command that may fail. An error includes all output.
func (k Kvctl) Try(t *testing.T, ctx context.Context, args ...string) (string, error) {
	t.Helper()
	var stderr strings.Builder
	cmd := k.command(t, ctx, args)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("kvctl %s: %w\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), err
}

// Run is like [Kvctl.Try], for a command that must succeed.
func (k Kvctl) Run(t *testing.T, ctx context.Context, args ...string) string {
	t.Helper()
	out, err := k.Try(t, ctx, args...)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// command returns a command with a generous timeout, unless the arguments set one.
func (k Kvctl) command(t *testing.T, ctx context.Context, args []string) *exec.Cmd {
	t.Helper()
	if k.Program == "" {
		k.Program = Program(t, "kvctl")
	}
	flags := []string{"--endpoints", strings.Join(k.Endpoints, ","), "--timeout", "2m"}
	cmd := exec.CommandContext(ctx, k.Program, slices.Concat(flags, args)...)
	cmd.Env = append(os.Environ(), PromptExit)
	if k.Token != "" {
		cmd.Env = append(cmd.Env, "JOIN_TOKEN="+k.Token)
	}
	return cmd
}

// Ctl runs kvctl against all nodes of a cluster, and returns all its output. The command must succeed.
func Ctl(t *testing.T, ctx context.Context, c *localcluster.Cluster, args ...string) string {
	t.Helper()
	out, err := Kvctl{Endpoints: c.Endpoints()}.command(t, ctx, args).CombinedOutput()
	if err != nil {
		t.Fatalf("kvctl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return string(out)
}
