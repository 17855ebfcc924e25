package route

import (
	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/primary"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// parse checks a request, which is a client's or carries a step from another node. It sets the call's plan
// and partition.
func (c *call) parse(request message.Request) error {
	var err error
	if c.caller.Forwarded && txn.IsStep(request) {
		err = c.parseStep(request)
	} else {
		err = c.parseCommands(request)
	}
	switch {
	case err != nil:
		return err
	case c.request.OtherDatabases && c.router.cluster.Map().Protocol < protocol.Databases:
		return command.ErrOnlyDatabase0
	case c.caller.Context.Err() != nil:
		return primary.ErrLate(c.partition)
	default:
		return nil
	}
}

// parseCommands checks the commands and the caller's rights, and chooses the partition whose primary
// executes the request. If the keys are in several, that is the home: the one in which it will commit.
func (c *call) parseCommands(request message.Request) error {
	c.request.Keys = c.oneKey[:0]
	rights := c.caller.Rights
	if request.Prefixes != nil && c.caller.Relayed {
		rights = command.PrefixRights(request.Prefixes)
	}
	if err := c.request.Parse(request, rights); err != nil {
		return err
	}
	c.request.Extends = request.Prefixes != nil && c.request.HasScripts
	c.plan = c.request.Plan()
	m := c.router.cluster.Map()
	if m == nil { // the loop below would not notice that for a script without keys
		return ErrNoMap(c.router.cluster)
	}

	if request.Large {
		if err := c.limitLarge(m, &c.request); err != nil {
			return err
		}
	} else if m.Protocol >= protocol.LargeRequests {
		c.request.GrowForLongAnswer()
	}
	highest := 0
	several := false
	for i, key := range c.plan.Keys {
		partition, err := c.router.Partition(key)
		if err != nil {
			return err
		}
		if i > 0 && partition != highest {
			several = true
		}
		highest = max(highest, partition)
	}
	if several && c.request.Calls {
		return api.Errorf(api.CodeBadRequest, "commands: the keys of a call must have the same {tag}")
	}
	if several && m.Protocol < protocol.Transactions {
		return errOnePartition
	}

	c.plan.Host.BeforeCollections = m.Protocol < protocol.Collections
	// Commands such as HSET are refused until all nodes are upgraded to a release that has collections. A
	// forwarded request is exempt, because its sender has made this check. The sender's cluster map may
	// already show the end of the upgrade, while this node's does not.
	if c.plan.Host.BeforeCollections && !c.caller.Forwarded && c.request.NeedsCollections() {
		return command.ErrBeforeCollections
	}
	if m.Protocol < protocol.LargeRequests && !c.caller.Relayed {
		if request.Prefixes != nil {
			return ErrNoHome
		}
		if err := c.request.CheckBeforeLarge(); err != nil {
			return err
		}
	}

	c.partition = highest
	c.coordinated = several || c.request.Reserves || c.request.Extends || request.Large
	if c.elsewhere == Redirect && !inOneSlot(c.plan.Keys) { // MOVED can name only one slot
		c.elsewhere = Forward
	}
	if several {
		c.partition = c.chooseHome(m, highest)
	}
	return nil
}

// inOneSlot reports whether there are keys, and all are in the same slot of Redis Cluster.
func inOneSlot(keys [][]byte) bool {
	for i := 1; i < len(keys); i++ {
		if clusterkit.Slot(string(keys[i])) != clusterkit.Slot(string(keys[0])) {
			return false
		}
	}
	return len(keys) > 0
}

// parseStep checks a step that another node has sent.
func (c *call) parseStep(request message.Request) error {
	m := c.router.cluster.Map()
	if m == nil {
		return ErrNoMap(c.router.cluster)
	}
	step, err := txn.ParseStep(request)
	if err != nil {
		return err
	}
	c.step = step
	if !step.Within(len(m.Partitions)) {
		return api.Errorf(api.CodeBadRequest, "commands: the step names a partition that does not exist")
	}
	c.plan = step.Plan
	c.partition = int(step.Partition)
	return nil
}
