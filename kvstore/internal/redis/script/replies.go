package script

import (
	"runtime"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const (
	// largeReply is the size from which a reply counts.
	largeReply = 256 << 10
	// collectEvery is the pause between two collections while replies use all their memory.
	collectEvery = 50 * time.Millisecond
)

// replies limits the memory of large replies. A few bytes of Lua make one, and it stays until its
// commit and until the client has read it. Only the garbage collector knows when that is.
type replies struct {
	limit int64
	held  atomic.Int64
}

// newReplies returns a limit of an eighth of the memory of the process, which is none by default.
func newReplies() *replies { return &replies{limit: debug.SetMemoryLimit(-1) / 8} }

// admit waits until there is room for a reply, and counts it. It returns false if the time is up.
func (rs *replies) admit(r *message.Reply, deadline time.Time) bool {
	size := int64(message.Size(*r))
	if size < largeReply {
		return true
	}
	for rs.held.Load() > rs.limit {
		if time.Until(deadline) < collectEvery {
			return false
		}
		runtime.GC()
		<-time.After(collectEvery)
	}
	rs.held.Add(size)
	release := func(size int64) { rs.held.Add(-size) }
	if len(r.Items) > 0 {
		runtime.AddCleanup(&r.Items[0], release, size)
	} else {
		runtime.AddCleanup(&r.Bytes[0], release, size)
	}
	return true
}
