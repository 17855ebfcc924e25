package route

import (
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// Placed is a request that [Router.Place] has started.
type Placed interface {
	// Done reports whether Wait would return at once.
	Done() bool
	// Size returns about how many bytes of memory the answer has.
	Size() int
	// Wait returns the answer. The caller must call it exactly once, and should call
	// [Router.EndPipeline] first: a write otherwise waits a moment for further ones to share its commit.
	Wait() ([]message.Reply, error)
}

func (c *call) Done() bool {
	return c.state == idle || c.state == runningLocally && !c.local.AwaitsCommit()
}

func (c *call) Size() int {
	switch c.state {
	case runningLocally:
		replies, _ := c.local.Result().Answer()
		return message.Size(replies...)
	case runningRemotely:
		return c.remote.size
	default:
		return message.Size(c.replies...)
	}
}

func (c *call) Wait() ([]message.Reply, error) {
	if c.repeats {
		return c.finish()
	}
	c.await()
	return c.answer()
}

// Uncommitted returns the replies of a request before its commit. It returns false unless this node has
// evaluated the request and not refused it. The request may still be lost, so the replies must not reach
// a client before Wait has succeeded.
func Uncommitted(placed Placed) ([]message.Reply, bool) {
	c, ok := placed.(*call)
	if !ok || c.state != runningLocally {
		return nil, false
	}
	replies, err := c.local.Result().Answer()
	return replies, err == nil
}

// Ended is a [Placed] request that has its answer already, such as one that has run in a group.
type Ended command.Answer

// Done is always true.
func (Ended) Done() bool { return true }

// Size returns the memory of the replies.
func (e Ended) Size() int { return message.Size(e.Replies...) }

// Wait returns the answer.
func (e Ended) Wait() ([]message.Reply, error) { return e.Replies, e.Err }
