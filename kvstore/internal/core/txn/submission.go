package txn

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
)

// Submission is what one caller wants executed. The caller sets the exported fields.
type Submission struct {
	// Requests are executed in order. Their memory belongs to the submission, because its group may outlast the caller.
	Requests []*command.Request
	// Home is a partition whose primary is this node. A request with an ID is executed only there.
	Home uint32
	// Deadline is the time at which the caller gives up. Only the sender of the steps uses it.
	Deadline time.Time
	// Wake is called when [Waitlist.Result] has the result. It must not block.
	Wake func()

	// keys are the hashes of the keys, and locked of those outside the home. bytes is the size of the requests.
	keys, keysOutsideHome []uint64
	bytes                 int

	// The other fields need the lock of the waitlist. group is nil while the submission waits.
	group *Group
	// requeued is set once the submission has found the keys in its home locked.
	requeued bool
	ended    bool
	answers  []command.Answer
	err      error
}

// Writes reports whether one of the requests may change a key.
func (s *Submission) Writes() bool {
	return slices.ContainsFunc(s.Requests, func(r *command.Request) bool { return r.Writes })
}

// finish gives the submission its result, unless it has left.
func (s *Submission) finish(answers []command.Answer, err error) {
	if !s.ended {
		s.ended = true
		s.answers = answers
		s.err = err
		s.Wake()
	}
}
