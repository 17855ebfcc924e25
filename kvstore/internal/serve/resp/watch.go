package resp

import (
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// reserveAfter is the number of conflicts in a row after which WATCH reserves its keys. A client
// would otherwise never commit on keys that others write all the time.
const reserveAfter = 4

// watch implements WATCH. It remembers the stamps of the keys, which EXEC has checked.
func (c *client) watch(a args) (reply, error) {
	if c.transaction != nil {
		return reply{}, refusal("ERR WATCH inside MULTI is not allowed")
	}
	if len(c.watched)/2+len(a)-1 > limits.Small.Batch.Commands {
		return reply{}, refusal(fmt.Sprintf(command.Limit+"too many keys are watched: at most %d are allowed, and these were not added", limits.Small.Batch.Commands))
	}
	a = clone(append(args{[]byte(command.Stamp)}, a[1:]...))
	if c.conflicts >= reserveAfter || c.reservation != "" {
		c.reserve(a[1:])
	}
	stamps, err := c.spread(a)
	if err != nil {
		return reply{}, err
	}
	for i, stamp := range stamps.Items {
		c.watched = append(c.watched, a[1+i], stampIn(c.caller.Database, stamp.Bytes))
	}
	return message.OK, nil
}

func (c *client) unwatch(args) (reply, error) {
	c.dropWatches()
	return message.OK, nil
}

// reserve makes other writers of the keys wait for the next EXEC, for about a second at most.
func (c *client) reserve(keys args) {
	if m := c.server.opts.Map(); m == nil || m.Protocol < protocol.Groups {
		return
	}
	c.conflicts = 0
	if c.reservation == "" {
		c.reservation = rand.Text()
	}
	batch := api.Batch{ID: &api.RequestID{Client: c.reservation}}
	for _, key := range keys {
		batch.Commands = append(batch.Commands, api.Command{Op: api.OpReserve, Key: key})
	}
	_, _ = c.server.opts.Store.Do(&c.caller, message.FromBatch(batch)) // EXEC is safe without it
}

// ownerCommand returns the command by which a request uses and ends the reservation.
func (c *client) ownerCommand() args { return args{[]byte(command.Owner), []byte(c.reservation)} }

// dropWatches forgets the watched keys, and ends their reservation.
func (c *client) dropWatches() {
	if c.reservation != "" && len(c.watched) > 0 {
		read := args{[]byte(command.Stamp)}
		for pair := range slices.Chunk(c.watched, 2) {
			read = append(read, pair[0])
		}
		request := message.Request{Commands: []args{read, c.ownerCommand()}}
		_, _ = c.server.opts.Store.Do(&c.caller, request) // else the reservation expires
	}
	c.reservation = ""
	c.watched = nil
}
