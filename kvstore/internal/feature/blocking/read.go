package blocking

import (
	"context"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// read executes XREAD, and again after each write of its streams, until it finds records or the context ends.
func (w *waiter) read(waiting context.Context) (message.Reply, error) {
	args := slices.Clone(w.command.args)
	for {
		reply, err := w.readOnce(args)
		if !isNothing(reply) || err != nil && !isPassing(err) {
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
	}
}

// readOnce notes the versions of the streams, and then reads them. So no write goes unnoticed.
func (w *waiter) readOnce(args message.Args) (message.Reply, error) {
	s := w.service
	if err := w.checkRights(); err != nil {
		return message.Reply{}, err
	}
	sizes, err := s.sizes(s.running, w.client.Database, w.command.keys)
	if err != nil {
		return message.Reply{}, err
	}
	w.versions = versionsOf(sizes)

	ids := args[len(args)-len(w.command.keys):]
	for i, key := range w.command.keys {
		if string(ids[i]) != "$" {
			continue
		}
		last, err := w.lastID(key)
		if err != nil {
			return message.Reply{}, err
		}
		ids[i] = last
	}
	return s.execute(s.running, message.Request{Database: w.client.Database, Commands: []message.Args{args}})
}

// lastID returns the ID of the last record of a stream, for which "$" stands from then on.
func (w *waiter) lastID(key []byte) ([]byte, error) {
	last := message.Args{[]byte("xrevrange"), key, []byte("+"), []byte("-"), []byte("COUNT"), []byte("1")}
	records, err := w.service.execute(w.service.running, message.Request{Database: w.client.Database, Commands: []message.Args{last}})
	if err != nil || len(records.Items) == 0 {
		return []byte("0-0"), err
	}
	return records.Items[0].Items[0].Bytes, nil
}
