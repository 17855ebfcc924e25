package script

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The messages of a script are sent after its commit, but PUBLISH must return the number of receivers at
// once: Redisson stops sending expiry events at 0. To count them, a node must ask all others, and a script
// must not wait for that in its slot. So a script that looks at the reply first gets an assumed one. The
// engine then counts the receivers of all its channels together, and runs it again if a number was wrong.

const (
	// assumedReceivers is the first run's reply for a channel that is not counted. It is not 0, so that a script
	// goes on and reveals its other channels. It is also the safe reply if a node does not answer.
	assumedReceivers = 1
	// countTimeout limits the wait for the other nodes, during which the script's keys stay locked.
	countTimeout = 250 * time.Millisecond
	// maxCounts limits the runs of a script whose channels depend on the replies.
	maxCounts = 16
)

var errManyCounts = command.ScriptError("ERR the script still finds other channels after %d runs, and has written nothing: "+
	"let fewer channels depend on the replies of PUBLISH", maxCounts)

// Subscribers counts the subscribers of channels on all nodes. [pubsub.Broker] implements it.
type Subscribers interface {
	CountReceivers(ctx context.Context, channels []pubsub.Target) ([]int, error)
}

// uncounted has the channels for which one run has assumed the number of receivers.
type uncounted map[pubsub.Target]bool

// receivers returns the reply to a PUBLISH or SPUBLISH of the running script.
func (in *interpreter) receivers(channel pubsub.Target) message.Reply {
	count, counted := in.job.shared.receivers[channel]
	if !counted {
		count = in.job.assumed
		in.job.noteUncounted(channel)
	}
	return message.Number(count)
}

func (j *job) noteUncounted(channel pubsub.Target) {
	if j.uncounted == nil {
		j.uncounted = uncounted{}
	}
	j.uncounted[channel] = true
}

// countReceivers counts the receivers that the last run of a script has assumed, and reports whether one
// of the assumptions was wrong.
func (e *Engine) countReceivers(j *job) (wrong bool) {
	if len(j.uncounted) == 0 || j.script.Incomplete() {
		return false
	}
	channels := slices.Collect(maps.Keys(j.uncounted))
	j.uncounted = nil

	j.task.Leave()
	defer j.task.Return()
	ctx, cancel := context.WithTimeout(context.Background(), min(countTimeout, time.Until(j.deadline)/2))
	defer cancel()
	counts, err := e.subscribers.CountReceivers(ctx, channels)
	if err != nil {
		counts = slices.Repeat([]int{assumedReceivers}, len(channels))
	}
	if j.shared.receivers == nil {
		j.shared.receivers = map[pubsub.Target]int{}
	}
	for i, channel := range channels {
		j.shared.receivers[channel] = counts[i]
		wrong = wrong || counts[i] != j.assumed
	}
	// A script that tries channels until one has a receiver would otherwise reveal only one in each run.
	j.assumed = slices.Min(counts)
	return wrong
}
