package memory

import "cmp"

const (
	// MaxBuffers is the limit of [Buffers] on a node that has enough memory.
	MaxBuffers = 256 << 20
	minBuffers = 64 << 20
)

// Buffers is what a node can afford for the data that clients send. The zero value has the usual limit,
// and no quota.
type Buffers struct {
	limit int
	// InputQuota is the size of the quota for the small requests that are arriving or running.
	InputQuota int
}

// Buffers returns the buffers of a node. The budget decides when clients wait. But only the hard limit of the
// process, if known, lowers the size at which they get errors.
func (b Budget) Buffers(l Limits) Buffers {
	limit := MaxBuffers
	if l.Hard > 0 {
		spare := l.Hard - workBytes - int64(b.Caches())
		limit = int(min(max(spare, minBuffers), MaxBuffers))
	}
	// A buffer can have twice the size of its request, and the claims of a quota twice its limit.
	return Buffers{limit: limit, InputQuota: min(b.Quota(), limit/8)}
}

// Limit returns how many bytes one kind of backlog may have, such as the unread pipelines of all clients.
func (b Buffers) Limit() int { return cmp.Or(b.limit, MaxBuffers) }
