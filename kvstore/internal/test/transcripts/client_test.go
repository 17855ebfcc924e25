package transcripts

import (
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// client sends a Redis command to a node.
func (c *cluster) client(args []string) error {
	n, err := c.runningNode(args[0])
	if err != nil {
		return err
	}
	var words message.Args
	for _, word := range args[1:] {
		words = append(words, []byte(word))
	}
	var parsed command.Request
	if err := parsed.Parse(message.Request{Commands: []message.Args{words}}, nil); err != nil {
		return err
	}
	plan := parsed.Plan()
	text := strings.Join(args[1:], " ")
	c.print("client -> "+n.name, "%s", text)
	n.route(&plan, text)
	return nil
}

// route stands in for the router. It tries a read on the local replica, and passes everything else
// to the primary in this node's map. Unlike the router, it does not retry.
func (n *node) route(plan *command.Plan, text string) {
	c := n.cluster
	respond := func(result string) { c.print(n.name+" -> client", "%s: %s", text, result) }
	if !plan.Writes {
		reader := execute.Reader{Env: readEnv{n}}
		outcome, err := reader.Read(plan, nil)
		if err == nil {
			respond(formatOutcome(outcome))
			return
		}
		n.print("reject local read")
	}

	target := c.nodes[n.replica.View().Primary.Node]
	if target == n {
		n.startRequest(plan, respond)
		return
	}
	relay := func(result string) {
		c.send(target.name, n.name, "ForwardReply "+result, func() { respond(result) })
	}
	c.send(n.name, target.name, "Forward "+text, func() { target.startRequest(plan, relay) })
}

// readEnv is a node as a [execute.Reader] sees it.
type readEnv struct{ node *node }

// Current follows the rule of the engine's Replica.Current.
func (e readEnv) Current() bool {
	n := e.node
	if epoch := n.servingEpoch(); epoch != 0 {
		return n.leased(epoch)
	}
	view := n.replica.View()
	return n.hasLease && slices.Contains(view.InSync, n.member) && n.replica.CompleteIn() == view.Epoch
}

func (e readEnv) Replica([]byte) execute.ReadReplica { return e }
func (e readEnv) DirtyKeys() *execute.DirtyKeys      { return e.node.dirty }

func (e readEnv) Item(_ execute.ReadReplica, key []byte, _ command.Want) (command.Item, error) {
	return e.node.items[string(key)], nil
}

// Scripts have no transactions to load, no expiry and no concurrency.

func (readEnv) Each(execute.ReadReplica, byte, func(_, _ []byte, _ partition.Position) error) error {
	return nil
}
func (readEnv) Time() command.Time     { return command.Time{} }
func (readEnv) ClockTolerance() uint64 { return 0 }
func (readEnv) Leave()                 {}
func (readEnv) Return()                {}
