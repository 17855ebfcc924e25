package harness

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/internal/localcluster"
)

// Backups runs kvctl with an environment.
type Backups struct {
	T   *testing.T
	Ctx context.Context
	Env []string
}

// Run runs kvctl on the cluster, and returns its output. The command must succeed.
func (b Backups) Run(c *localcluster.Cluster, args ...string) string {
	b.T.Helper()
	out, err := b.Kvctl(c, args)
	if err != nil {
		b.T.Fatalf("kvctl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

// Kvctl is like [Backups.Run], for a command that may fail.
func (b Backups) Kvctl(c *localcluster.Cluster, args []string) (string, error) {
	cmd := exec.CommandContext(b.Ctx, Program(b.T, "kvctl"), append(args, "--endpoints", strings.Join(c.Endpoints(), ","))...)
	cmd.Env = append(os.Environ(), b.Env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
