package server

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/binaryconn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// respondToLarge sends the response to a large request. It encodes outside the round of the connection's
// tasks, because a million items or megabytes of values would delay the other requests.
func respondToLarge(t *task.Task, r *binaryconn.Incoming, replies []message.Reply, err error) {
	if err == nil && mustDrop(r, replies) {
		err = errCongested
	}
	t.Leave()
	defer t.Return()
	r.Respond(replies, err)
}

// respondToStep sends the response to a step of a transaction. It never drops the replies, because the
// coordinator cannot simply retry a step. A small step can have large replies, which are encoded as in
// [respondToLarge].
func respondToStep(t *task.Task, r *binaryconn.Incoming, replies []message.Reply, err error) {
	if r.Large || message.Size(replies...) > limits.Small.Written {
		t.Leave()
		defer t.Return()
	}
	r.Respond(replies, err)
}
