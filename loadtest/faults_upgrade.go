package main

import (
	"context"
	"fmt"
	"os/exec"

	"github.com/skshohagmiah/clusterkit/test/faults/campaign"
	"github.com/skshohagmiah/clusterkit/test/faults/driver"
)

const upgradeFlag = "upgrade-from"

// checkUpgrade validates --upgrade-from, resolves its path, and plans at least one fault for each node.
func (o *faultsOptions) checkUpgrade() error {
	if o.upgradeFrom == "" {
		return nil
	}
	if o.driver == inContainers {
		return fmt.Errorf("--%s does not work with --driver %s: use %s or %s", upgradeFlag, inContainers, onLoopback, inNamespaces)
	}
	path, err := exec.LookPath(o.upgradeFrom)
	if err != nil {
		return fmt.Errorf("--%s is %q: use the path of an older kvnode, like ./kvnode-old: %w", upgradeFlag, o.upgradeFrom, err)
	}
	o.upgradeFrom = path
	faultsPerRound := len(o.plan.Strikes)
	o.campaign.Rounds = max(o.campaign.Rounds, (o.nodes+faultsPerRound-1)/faultsPerRound)
	return nil
}

// beginUpgrade makes a campaign upgrade one node before each fault. It returns nil without --upgrade-from.
func (o *faultsOptions) beginUpgrade(cluster *driver.Real, c *campaign.Options, say func(string, string, ...any)) *driver.Upgrade {
	if o.upgradeFrom == "" {
		return nil
	}
	upgrade := cluster.BeginUpgrade(o.binary)
	c.BeforeStrike = func(ctx context.Context) error {
		node, err := upgrade.Step(ctx)
		if node != "" {
			say("upgraded", "%s; %d left", node, len(upgrade.Waiting()))
		}
		return err
	}
	return upgrade
}
