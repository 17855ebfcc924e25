package localcluster

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
)

// Recover runs kvnode recover with the settings of node i, and returns its output.
func (c *Cluster) Recover(ctx context.Context, i int, args ...string) (string, error) {
	n := c.Nodes()[i]
	n.mu.Lock()
	command, env := slices.Concat(n.command, []string{"recover"}, args), n.environment()
	n.mu.Unlock()
	cmd := exec.CommandContext(ctx, command[0], command[1:]...)
	cmd.Env = env
	out, err := cmd.CombinedOutput()
	if err != nil {
		return string(out), fmt.Errorf("recover %s: %w: %s", n.ID, err, out)
	}
	n.log.Info("kvnode recover", "node", n.ID, "args", args)
	return string(out), nil
}

// StartLost starts node i, which a recovery has left out, with its old data. It returns an
// error unless the node ends because the survivors refuse it.
func (c *Cluster) StartLost(ctx context.Context, i int) error {
	n := c.Nodes()[i]
	log, err := n.startRefused(ctx)
	if err == nil && !strings.Contains(log, "were recovered without "+n.ID) {
		return fmt.Errorf("%s failed, but not as a lost node:\n%s", n.ID, log)
	}
	return err
}
