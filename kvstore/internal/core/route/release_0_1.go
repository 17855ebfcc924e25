package route

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/trace"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/peer"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// During an upgrade, a primary may still run release 0.1.0. It has no binary connections, and executes only
// the batches of the HTTP API. This file translates requests for it.

var batchEndpoint = Forwarding(peer.Endpoint[[]byte, api.BatchAnswer]{
	Method:           http.MethodPost,
	Path:             api.PathBatch,
	Question:         peer.Bytes(),
	Answer:           peer.JSON[api.BatchAnswer](),
	MaxQuestionBytes: maxForwardedJSON,
	Timeout:          forwardTimeout,
})

// forwardOverHTTP executes the request on a primary of release 0.1.0, and waits for the result.
func (r *request) forwardOverHTTP() (err error) {
	r.replies, err = r.executeOnOld()
	return err
}

func (r *request) executeOnOld() ([]message.Reply, error) {
	defer r.caller.Task.Trace.SinceOn(trace.Forward, r.route.Primary.ID, time.Now())
	r.caller.Task.Leave()
	defer r.caller.Task.Return()
	ctx, cancel := context.WithDeadline(r.caller.Context, r.deadline)
	defer cancel()
	ctx, done, err := r.router.engine.Forwarding(ctx, r.route.Partition)
	if err != nil {
		return nil, err
	}
	defer done()
	old := oldPrimary{ctx: ctx, peers: r.router.engine.Peers(), addr: r.route.Primary.IP}
	if r.parsed.Operations {
		return old.operations(r.parsed.Request)
	}
	if replies, ok, err := old.contended(r.parsed.Commands); ok {
		return replies, err
	}
	clock := r.router.replicas.Clock()
	if clock.Now() == 0 {
		return nil, engine.ErrNotServing
	}
	r.plan.Host.BeforeCollections = true
	return old.evaluate(&r.plan, command.Time{Clock: clock.Now(), DayOffset: clock.DayOffset()})
}

// oldPrimary is one attempt to execute a request on a primary of release 0.1.0. It implements
// [command.Source], so that this node can run Redis commands on the keys of that primary.
type oldPrimary struct {
	ctx   context.Context
	peers *peer.Client
	addr  string
	// keys are those of the request. read has their states, which [oldPrimary.Item] fetches all at once.
	keys  [][]byte
	read  map[string]api.Result
	clock uint64
}

func (o *oldPrimary) operations(r message.Request) ([]message.Reply, error) {
	b := api.Batch{ID: r.ID}
	for _, args := range r.Commands {
		c, _ := message.Operation(args) // it was checked
		c.Op = command.Lookup(args[0]).Op
		b.Commands = append(b.Commands, c)
	}
	results, err := o.batch(b)
	return message.FromResults(results), err
}

func (o *oldPrimary) batch(b api.Batch) ([]api.Result, error) {
	request, err := api.Marshal(b)
	if err != nil {
		return nil, &peer.NotExecuted{Cause: err}
	}
	ctx := o.ctx
	writes := slices.ContainsFunc(b.Commands, func(c api.Command) bool { return c.Op != api.OpGet })
	if !writes {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, readTimeout)
		defer cancel()
	}
	response, err := batchEndpoint.Call(ctx, o.peers, o.addr, request)
	lost := errors.Is(err, peer.ErrOutcomeUnknown) || !writes && errors.Is(err, api.ErrOutcomeUnknown)
	incomplete := err == nil && len(response.Results) != len(b.Commands)
	if lost || incomplete {
		return nil, errNoResponse(o.addr, writes)
	}
	return response.Results, err
}

// contended sends INCR, DECR or APPEND as the operation of the HTTP API that does the same. Many clients
// often write such a key, so the condition of [oldPrimary.evaluate] would rarely hold. ok is false for all
// other requests.
func (o *oldPrimary) contended(commands []message.Args) (_ []message.Reply, ok bool, err error) {
	if len(commands) > 1 {
		return nil, false, nil
	}
	args := commands[0]
	spec := command.Lookup(args[0])
	c := api.Command{Op: spec.Op}
	switch spec.Name {
	case "append":
		c.Value = args[2]
	case "incr", "incrby":
		c.Delta, err = command.Delta(args, 1)
	case "decr", "decrby":
		c.Delta, err = command.Delta(args, -1)
	default:
		return nil, false, nil
	}
	if err != nil {
		return nil, true, err
	}
	c.Key = args[1]
	results, err := o.batch(api.Batch{Commands: []api.Command{c}})
	if err != nil {
		return nil, true, err
	}
	if c.Op == api.OpAppend {
		results[0].Number = int64(len(results[0].Value))
	}
	return []message.Reply{message.Number(results[0].Number)}, true, nil
}

// evaluate runs the commands on this node, and sends their effects on the condition that no key has
// changed since it was read.
func (o *oldPrimary) evaluate(plan *command.Plan, now command.Time) ([]message.Reply, error) {
	o.keys = plan.Keys
	o.clock = now.Clock
	outcome, err := new(command.Tx).Evaluate(plan, now, o, nil)
	switch {
	case err != nil:
		return nil, err
	case outcome.Rejected != nil:
		return nil, outcome.Rejected
	case !outcome.Changes:
		return outcome.Replies, nil
	}
	guarded := func(c api.Command) api.Command {
		if before, ok := o.read[string(c.Key)]; ok {
			c.If = api.IfAbsent
			c.Version = before.Version
			if before.Found {
				c.If = api.IfVersion
			}
			delete(o.read, string(c.Key))
		}
		return c
	}
	var b api.Batch
	for _, e := range outcome.Effects {
		key, _ := command.ClientKey(e.Key)
		c := api.Command{Op: api.OpDelete, Key: key}
		if e.Kind == effect.Set {
			c.Op = api.OpSet
			c.Value = e.Value
			c.TTL = int64(max(e.Expires, o.clock) - o.clock)
		}
		b.Commands = append(b.Commands, guarded(c))
	}
	for key := range o.read {
		b.Commands = append(b.Commands, guarded(api.Command{Op: api.OpGet, Key: []byte(key)}))
	}
	_, err = o.batch(b)
	if errors.Is(err, api.ErrConditionFailed) {
		err = &peer.NotExecuted{Cause: errors.New("it runs an older release, and other clients keep changing these keys")}
	}
	return outcome.Replies, err
}

// Item implements [command.Source]. Its first call reads all keys of the request from the primary.
func (o *oldPrimary) Item(key []byte, _ command.Want) (item command.Item, err error) {
	if o.read == nil {
		var b api.Batch
		for _, key := range o.keys {
			b.Commands = append(b.Commands, api.Command{Op: api.OpGet, Key: key})
		}
		results, err := o.batch(b)
		if err != nil {
			return item, err
		}
		o.read = map[string]api.Result{}
		for i, key := range o.keys {
			o.read[string(key)] = results[i]
		}
	}
	key, _ = command.ClientKey(key)
	r := o.read[string(key)]
	item = command.Item{Found: r.Found, Data: r.Value}
	if r.TTL != 0 {
		item.Expires = o.clock + uint64(r.TTL)
	}
	epoch, lsn, _ := strings.Cut(r.Version, ".")
	item.Version.Epoch, _ = strconv.ParseUint(epoch, 10, 64) // 0 for an absent key
	item.Version.LSN, _ = strconv.ParseUint(lsn, 10, 64)
	return item, nil
}

// Absence implements [command.Source]. Release 0.1.0 keeps nothing about absent keys. So WATCH does not
// notice there if an absent key is set and deleted again.
func (*oldPrimary) Absence([]byte) string { return "absent" }
