package blocking

import (
	"context"
	"errors"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/base/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// read executes XREAD, and again after each write of its streams, until it finds records or the context ends.
func (w *waiter) read(waiting context.Context) (message.Reply, error) {
	args := slices.Clone(w.command.args)
	readOnce := w.readFirst
	for {
		reply, err := readOnce(args)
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

// readFirst replaces each "$" in the arguments with an ID, and reads the streams.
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
	return w.executeRead(keys[0], args)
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
	reply, err := w.executeRead(keys[0], slices.Concat(options, keys, ids))
	if api.IsWrongType(err) { // the key has a newer version than the noted one, so another read follows at once
		return message.Reply{}, nil
	}
	return reply, err
}

// noteVersions precedes each read of the streams, so that no later write goes unnoticed.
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
	if errors.Is(err, api.ErrBadRequest) { // it is deleted, or has another type, which XREAD reports
		return none, nil
	}
	for nameAndValue := range slices.Chunk(info.Items, 2) {
		if string(nameAndValue[0].Bytes) == "last-generated-id" {
			return nameAndValue[1].Bytes, nil
		}
	}
	return none, err
}

// executeRead executes a command that has the key.
func (w *waiter) executeRead(key []byte, args message.Args) (message.Reply, error) {
	return w.execute(key, message.Request{Database: w.client.Database, Commands: []message.Args{args}})
}
