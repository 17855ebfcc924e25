package resp

import (
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// reserveAfter is the number of conflicts in a row after which WATCH reserves its keys. A client
// would otherwise never commit on keys that others write all the time.
const reserveAfter = 4

// watchedKeys are the keys of WATCH.
type watchedKeys struct {
	// pairs has each key, and then its stamp.
	pairs args
	// names is the total length of the keys.
	names int
}

func (w *watchedKeys) memory() int { return w.names + len(w.pairs)*input.ArgBytes }

// watch implements WATCH. It remembers the stamps of the keys, which EXEC has checked.
func (c *client) watch(a args) (reply, error) {
	if c.transaction != nil {
		return reply{}, refusal("ERR WATCH inside MULTI is not allowed")
	}
	if err := c.checkWatched(a[1:]); err != nil {
		return reply{}, err
	}
	keys := c.keep(a)[1:]
	if c.conflicts >= reserveAfter || c.reservation != "" {
		c.reserve(keys)
	}
	stamps, err := c.spread(append(args{[]byte(command.Stamp)}, keys...))
	if err != nil {
		return reply{}, err
	}
	for i, stamp := range stamps.Items {
		c.watched.pairs = append(c.watched.pairs, keys[i], stampIn(c.caller.Database, stamp.Bytes))
	}
	c.watched.names += sizeOf(keys)
	return message.OK, nil
}

// checkWatched returns an error if EXEC could not check the watched keys together with some more.
func (c *client) checkWatched(more args) error {
	const notAdded = ", and these were not added"
	maxKeys := limits.Small.Batch.Commands
	if c.hasLargeRequests() {
		maxKeys = c.server.opts.Limits.Keys
	}
	if len(c.watched.pairs)/2+len(more) > maxKeys {
		return refusal(fmt.Sprintf(command.Limit+"too many keys are watched: at most %d are allowed"+notAdded, maxKeys))
	}
	maxNames := max(c.server.opts.Limits.KeyNames, limits.Small.Batch.Commands*api.MaxKeyBytes)
	if names := c.watched.names + sizeOf(more); names > maxNames {
		text := fmt.Sprintf("the watched keys are too long: they may have at most %d bytes in total"+notAdded, maxNames)
		return c.server.errLimit(text, names, limits.Large.KeyNames)
	}
	return nil
}

func (c *client) unwatch(args) (reply, error) {
	c.dropWatches()
	return message.OK, nil
}

// reserve makes other writers of the keys wait for the next EXEC, for about a second at most. It
// does nothing for more keys than a batch takes.
func (c *client) reserve(keys args) {
	if m := c.server.opts.Map(); m == nil || m.Protocol < protocol.Groups || len(keys) > limits.Small.Batch.Commands {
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
	if c.reservation != "" && len(c.watched.pairs) > 0 {
		read := args{[]byte(command.Stamp)}
		for pair := range slices.Chunk(c.watched.pairs, 2) {
			read = append(read, pair[0])
		}
		request := message.Request{Commands: []args{read, c.ownerCommand()}}
		_, _ = c.server.opts.Store.Do(&c.caller, request) // else the reservation expires
	}
	c.reservation = ""
	c.watched = watchedKeys{}
}
