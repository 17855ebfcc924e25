package resp

import (
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp/input"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// reserveAfter is the number of conflicts in a row after which WATCH reserves its keys. A client
// would otherwise never commit on keys that others write all the time.
const reserveAfter = 4

// watcher implements the optimistic locking of WATCH. It records a stamp for each key, which changes
// with each write. EXEC commits only if the stamps are still the same.
type watcher struct {
	client *client
	// pairs has each key, and then its stamp.
	pairs args
	// names is the total length of the keys.
	names int
	// conflicts counts the transactions in a row that a change of a watched key has aborted.
	conflicts int
	// reservation is the name under which the client has reserved its keys, or empty.
	reservation string
}

// watcherOf returns the watcher of a client, and creates it on first use.
func watcherOf(c *client) *watcher {
	if c.features.watcher == nil {
		c.features.watcher = &watcher{client: c}
	}
	return c.features.watcher
}

func watchCommand(c *client, a args) (reply, error) {
	if c.features.transaction != nil {
		return reply{}, refusal("ERR WATCH inside MULTI is not allowed")
	}
	w := watcherOf(c)
	if err := w.checkLimits(a[1:]); err != nil {
		return reply{}, err
	}
	return message.OK, w.add(c.in.Keep(a)[1:])
}

func unwatchCommand(c *client, _ args) (reply, error) {
	c.features.watcher.drop()
	return message.OK, nil
}

// add reads the stamps of some keys, and keeps both.
func (w *watcher) add(keys args) error {
	if w.conflicts >= reserveAfter || w.reservation != "" {
		w.reserve(keys)
	}
	stamps, err := executeInParts(w.client, append(args{[]byte(command.Stamp)}, keys...))
	if err != nil {
		return err
	}
	for i, stamp := range stamps.Items {
		w.pairs = append(w.pairs, keys[i], stampIn(w.client.caller.Database, stamp.Bytes))
	}
	w.names += sizeOf(keys)
	return nil
}

// checkLimits returns an error if EXEC could not check the watched keys together with some more.
func (w *watcher) checkLimits(more args) error {
	const notAdded = ", and these were not added"
	s := w.client.server
	maxKeys := s.opts.Admission.Limits.Keys
	if len(w.pairs)/2+len(more) > maxKeys {
		return refusal(fmt.Sprintf(command.Limit+"too many keys are watched: at most %d are allowed"+notAdded, maxKeys))
	}
	maxNames := max(s.opts.Admission.Limits.KeyNames, limits.Small.Batch.Commands*api.MaxKeyBytes)
	if names := w.names + sizeOf(more); names > maxNames {
		text := fmt.Sprintf("the watched keys are too long: they may have at most %d bytes in total"+notAdded, maxNames)
		return s.errLimit(text, names, limits.Large.KeyNames)
	}
	return nil
}

// reserve makes other writers of the keys wait for the next EXEC, for about a second at most. It
// does nothing for more keys than a batch takes.
func (w *watcher) reserve(keys args) {
	c := w.client
	if len(keys) > limits.Small.Batch.Commands {
		return
	}
	w.conflicts = 0
	if w.reservation == "" {
		w.reservation = rand.Text()
	}
	batch := api.Batch{ID: &api.RequestID{Client: w.reservation}}
	for _, key := range keys {
		batch.Commands = append(batch.Commands, api.Command{Op: api.OpReserve, Key: key})
	}
	_, _ = c.server.opts.Store.Do(&c.caller, message.FromBatch(batch)) // EXEC is safe without it
}

// ownerArgs returns the command by which a request uses and ends a reservation.
func ownerArgs(reservation string) args { return args{[]byte(command.Owner), []byte(reservation)} }

// take removes and returns the watched keys with their stamps. The caller must end their
// reservation, if they have one. w may be nil.
func (w *watcher) take() (pairs args, reservation string) {
	if w == nil {
		return nil, ""
	}
	pairs = w.pairs
	reservation = w.reservation
	*w = watcher{client: w.client, conflicts: w.conflicts}
	return pairs, reservation
}

// drop forgets the watched keys, and ends their reservation. w may be nil.
func (w *watcher) drop() {
	pairs, reservation := w.take()
	if reservation == "" || len(pairs) == 0 {
		return
	}
	read := args{[]byte(command.Stamp)}
	for pair := range slices.Chunk(pairs, 2) {
		read = append(read, pair[0])
	}
	c := w.client
	request := message.Request{Commands: []args{read, ownerArgs(reservation)}}
	_, _ = c.server.opts.Store.Do(&c.caller, request) // after an error, the reservation expires
}

func (w *watcher) noteConflict() { w.conflicts++ }

func (w *watcher) noteCommit() { w.conflicts = 0 }

func (w *watcher) memory() int { return w.names + len(w.pairs)*input.ArgBytes }
