package txn

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// Submission is what one caller hands to the [Waitlist]: a single request, such as an MSET, or the
// requests of a pipeline. They stay together in one [Group]. The caller sets the exported fields.
type Submission struct {
	// Requests are executed in order. They must not point into the caller's buffers, because the
	// group may still use them after the caller has given up.
	Requests []*command.Request
	// Home is the partition that the caller proposes as the [Home] of the transaction. Its
	// primary must be this node. A group of several submissions may have another home, unless a
	// request has a request ID: its answer is remembered in Home, where a repetition looks for it.
	Home Home
	// Deadline is the time at which the caller gives up. This package has no clock, and only passes
	// it on in [Group.Deadline]. The caller must call [Waitlist.Leave] itself.
	Deadline time.Time
	// Wake is called when [Waitlist.Result] has the result. It must not block.
	Wake func()
	// Detail is [trace.Request.Detail] of the caller, for [Group.Trace].
	Detail time.Duration
	// ReleaseSlot is set for a large request, which holds a semaphore slot. The task that coordinates its group calls
	// it when the transaction has ended, which is after the result.
	ReleaseSlot func()

	// keys has a hash of each key of the requests. Two keys with the same hash only cause a needless
	// wait.
	keys []uint64
	// keysOutsideHome has the hashes of the keys in other partitions than Home, which always need
	// locks.
	keysOutsideHome []uint64
	// bytes is the size of the requests.
	bytes int
	// shares is set if the submission may share a group with others that have none of its keys: see
	// [Waitlist.Gather].
	shares bool

	// The mutex of the waitlist guards the remaining fields.

	// group is the group that executes the submission, or nil while it waits for one.
	group *Group
	// requeued is set once the submission has been sent back to the waitlist: see [Group.requeue].
	requeued bool
	// ended is set when the submission has its result in answers or err, or its caller has given up.
	ended   bool
	answers []command.Response
	err     error
}

// Writes reports whether one of the requests may change a key.
func (s *Submission) Writes() bool {
	return slices.ContainsFunc(s.Requests, func(r *command.Request) bool { return r.Writes })
}

// finish gives the submission its result, and wakes its caller. It does nothing if the caller has
// given up.
func (s *Submission) finish(answers []command.Response, err error) {
	if !s.ended {
		s.ended = true
		s.answers = answers
		s.err = err
		s.Wake()
	}
}
