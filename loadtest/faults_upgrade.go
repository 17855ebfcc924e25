package main

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/skshohagmiah/clusterkit/internal/faults/campaign"
	"github.com/skshohagmiah/clusterkit/internal/faults/driver"
)

const upgradeFlag = "upgrade-from"

// checkUpgrade validates --upgrade-from, and resolves its path.
func (o *faultsOptions) checkUpgrade() error {
	if o.upgradeFrom == "" {
		return nil
	}
	if o.driver == inContainers {
		return fmt.Errorf("--%s does not work with --driver %s: use %s or %s", upgradeFlag, inContainers, onLoopback, inNamespaces)
	}
	path, err := exec.LookPath(o.upgradeFrom)
	if err != nil {
		return fmt.Errorf("--%s is %q: use the path of an older kvnode: %w", upgradeFlag, o.upgradeFrom, err)
	}
	o.upgradeFrom = path
	return nil
}

// beginUpgrade makes a campaign upgrade one node before each fault. It returns nil without --upgrade-from.
func (o *faultsOptions) beginUpgrade(cluster closable, c *campaign.Options, say func(string, string, ...any)) *driver.Upgrade {
	processes, ok := cluster.(*driver.Processes)
	if !ok || o.upgradeFrom == "" {
		return nil
	}
	upgrade := processes.BeginUpgrade(o.binary)
	c.BeforeStrike = func(ctx context.Context) error {
		node, err := upgrade.Step(ctx)
		if node != "" {
			say("upgraded", "%s; %d left", node, len(upgrade.Waiting()))
		}
		return err
	}
	return upgrade
}
