package blocking

import (
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// read executes XREAD, and again after each write of its streams, until it finds records or the context ends.
func (w *waiter) read(waiting context.Context) (message.Reply, error) {
	args := slices.Clone(w.command.args)
	readOnce := w.readFirst
	for {
		reply, err := w.outlastLarge(func() (message.Reply, error) { return readOnce(args) })
		if !isNothing(reply) || err != nil && !isTemporary(err) {
			return reply, err
		}
		if err != nil {
			if sleep.For(waiting, retryPause) != nil {
				return reply, err
			}
			continue
		}
		if _, written := w.await(waiting); !written {
			return reply, nil
		}
		readOnce = w.readAgain
	}
}

// readFirst makes the first read of an XREAD. It first replaces each "$" in args with the stream's
// last ID. Later reads use the same args, and so return the records that were added during the wait.
func (w *waiter) readFirst(args message.Args) (message.Reply, error) {
	sizes, err := w.noteVersions()
	if err != nil {
		return message.Reply{}, err
	}
	keys := w.command.keys
	ids := args[len(args)-len(keys):]
	for i, key := range keys {
		if string(ids[i]) != "$" {
			continue
		}
		last, err := w.lastID(key, sizes[i])
		if err != nil {
			return message.Reply{}, err
		}
		ids[i] = last
	}
	reply, err := w.readRecords(keys[0], args)
	for i, id := range ids {
		if string(id) == "+" && err == nil { // the command waits only for an empty stream, so all later records are new
			ids[i] = []byte("0-0")
		}
	}
	return reply, err
}

// readAgain reads the streams after a write. As in Redis, a key that has got another type during the
// wait is no error. The command leaves it out, and goes on waiting for a stream of that name.
func (w *waiter) readAgain(args message.Args) (message.Reply, error) {
	sizes, err := w.noteVersions()
	if err != nil {
		return message.Reply{}, err
	}
	options := args[:len(args)-2*len(sizes)]
	allIDs := args[len(args)-len(sizes):]
	var keys, ids message.Args
	for i, size := range sizes {
		if !size.exists || size.kind == valuetype.Stream {
			keys = append(keys, w.command.keys[i])
			ids = append(ids, allIDs[i])
		}
	}
	if len(keys) == 0 {
		return message.Reply{}, nil
	}
	reply, err := w.readRecords(keys[0], slices.Concat(options, keys, ids))
	if api.IsWrongType(err) {
		// A key has changed its type since noteVersions. The next wait finds its new version and
		// returns at once, and the read after that leaves the key out.
		return message.Reply{}, nil
	}
	return reply, err
}

// noteVersions checks the client's rights, and records the current version of each stream. XREAD calls
// it before each read. If the read finds nothing, the wait ends as soon as a version differs from the
// recorded one. So a write between the read and the wait is not missed.
func (w *waiter) noteVersions() ([]size, error) {
	if err := w.checkRights(); err != nil {
		return nil, err
	}
	sizes, err := w.service.sizes(w.client.Database, w.command.keys)
	w.versions = versionsOf(sizes)
	return sizes, err
}

// lastID returns the ID for which "$" stands. That is the last one that the stream has had, even if its
// record was deleted.
func (w *waiter) lastID(key []byte, found size) ([]byte, error) {
	none := []byte("0-0")
	if !found.exists {
		return none, nil
	}
	info, err := w.executeRead(key, message.Args{[]byte("xinfo"), []byte("STREAM"), key})
	if errors.Is(err, api.ErrBadRequest) { // the key is gone or has another type; the XREAD that follows handles both
		return none, nil
	}
	for nameAndValue := range slices.Chunk(info.Items, 2) {
		if string(nameAndValue[0].Bytes) == "last-generated-id" {
			return nameAndValue[1].Bytes, nil
		}
	}
	return none, err
}

// LargeRead is the error of an XREAD whose records exceed the small limits or the client's claim on memory.
// One write may wake thousands of readers, so each must wait for admission before it reads. The caller does
// that by executing Args as an ordinary request.
type LargeRead struct {
	// Args is the command, with an ID in place of each "$".
	Args message.Args
}

func (*LargeRead) Error() string { return "the records need a large request" }

// readRecords executes an XREAD once. If the client has a claim on memory, the reply counts towards that,
// and the error may be a [LargeRead].
func (w *waiter) readRecords(key []byte, args message.Args) (message.Reply, error) {
	claim := w.client.Memory
	if claim == nil {
		return w.executeRead(key, args)
	}
	s := w.service
	release, err := s.takeSlot(&s.commandSlots, key)
	if err != nil {
		return message.Reply{}, err
	}
	defer release()
	caller := newCaller(s.running, w.client.Database)
	caller.Memory = claim
	reply, err := s.executeAs(caller, message.Request{Commands: []message.Args{args}})
	claim.Release() // the router has added the reply of another node even if it does not fit
	if command.Outgrown(err) || !claim.TrySet(message.Size(reply)) {
		return message.Reply{}, &LargeRead{Args: args}
	}
	return reply, err
}

// executeRead executes one command in the client's database. key is one of its keys, and selects the
// partition in whose [slots] it counts.
func (w *waiter) executeRead(key []byte, args message.Args) (message.Reply, error) {
	return w.execute(key, message.Request{Database: w.client.Database, Commands: []message.Args{args}})
}
