package e2e

import (
	"context"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/localcluster"
)

// backups runs kvctl with an environment.
type backups struct {
	t   *testing.T
	ctx context.Context
	env []string
}

func (b backups) run(c *localcluster.Cluster, args ...string) string {
	b.t.Helper()
	out, err := b.kvctl(c, args)
	if err != nil {
		b.t.Fatalf("kvctl %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return out
}

func (b backups) kvctl(c *localcluster.Cluster, args []string) (string, error) {
	cmd := exec.CommandContext(b.ctx, kvctl, append(args, "--endpoints", strings.Join(c.Endpoints(), ","))...)
	cmd.Env = append(os.Environ(), b.env...)
	out, err := cmd.CombinedOutput()
	return string(out), err
}
