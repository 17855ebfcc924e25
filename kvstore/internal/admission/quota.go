package admission

import "sync"

const (
	// FreeBytes is the size up to which a [Claim] does not count towards its quota. So most requests never
	// take the quota's lock, and succeed however much the others hold.
	FreeBytes = 32 << 10
	// lightBytes separates light claims from heavy ones.
	lightBytes = 512 << 10
)

// Quota limits the memory that the small requests of a node hold together: the values that they have read,
// and their responses until these are sent. It is safe for concurrent use.
//
// No request ever waits for the quota, so it may ask while it holds locks. A request that the quota
// rejects drops what it has read, and goes through the admission of large requests instead.
//
// Light claims compete only with each other. So a hundred clients that read megabytes do not push a
// script that reads 100 kB into their queue. The total is thus at most twice the limit, except that a
// single heavy claim may have any size.
type Quota struct {
	limit int

	mu   sync.Mutex
	used usage
}

// usage is the total size of some light claims, and that of some heavy ones.
type usage struct{ light, heavy int }

func usageOf(bytes int) usage {
	switch {
	case bytes <= FreeBytes:
		return usage{}
	case bytes <= lightBytes:
		return usage{light: bytes}
	default:
		return usage{heavy: bytes}
	}
}

// NewQuota returns a quota of some bytes.
func NewQuota(limit int) *Quota { return &Quota{limit: limit} }

// Used returns the total size of the claims that count.
func (q *Quota) Used() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.used.light + q.used.heavy
}

// NewClaim returns an empty claim, which the caller must release. A nil quota allows any size.
func (q *Quota) NewClaim() Claim { return Claim{quota: q} }

// allows reports whether a claim may grow from one usage to another. The caller holds the lock.
func (q *Quota) allows(from, to usage) bool {
	light := q.used.light - from.light + to.light
	if to.heavy == 0 {
		return light <= q.limit
	}
	otherHeavy := q.used.heavy - from.heavy
	return otherHeavy == 0 || light+otherHeavy+to.heavy <= q.limit
}

// record changes the usage of one claim. The caller holds the lock.
func (q *Quota) record(from, to usage) {
	q.used.light += to.light - from.light
	q.used.heavy += to.heavy - from.heavy
}

// Claim is the part of a [Quota] that one request or connection holds. It is not safe for concurrent use.
// A nil claim counts nothing, and allows any size.
type Claim struct {
	quota *Quota
	bytes int
}

// Bytes returns the size of the claim.
func (c *Claim) Bytes() int {
	if c == nil {
		return 0
	}
	return c.bytes
}

// TrySet changes the size of the claim if the quota allows that, and reports whether it did. A claim can
// always shrink.
func (c *Claim) TrySet(bytes int) bool {
	if c == nil || c.quota == nil || bytes <= max(c.bytes, FreeBytes) {
		c.Set(bytes)
		return true
	}
	from, to := usageOf(c.bytes), usageOf(bytes)
	c.quota.mu.Lock()
	defer c.quota.mu.Unlock()
	if !c.quota.allows(from, to) {
		return false
	}
	c.quota.record(from, to)
	c.bytes = bytes
	return true
}

// TrySetOptional is like [Claim.TrySet] for memory that only saves time. It leaves about half of the quota
// to the claims that are necessary.
func (c *Claim) TrySetOptional(bytes int) bool {
	if c != nil && c.quota != nil && c.quota.Used()-c.bytes+bytes > c.quota.limit/2 {
		return false
	}
	return c.TrySet(bytes)
}

// Set changes the size of the claim even if that exceeds the quota. It is for memory that cannot be
// dropped, such as the response to a committed write.
func (c *Claim) Set(bytes int) {
	if c == nil {
		return
	}
	if c.quota != nil && max(c.bytes, bytes) > FreeBytes {
		c.quota.mu.Lock()
		c.quota.record(usageOf(c.bytes), usageOf(bytes))
		c.quota.mu.Unlock()
	}
	c.bytes = bytes
}

// TryAdd is like [Claim.TrySet] for a change of the size, which may be negative.
func (c *Claim) TryAdd(bytes int) bool { return c.TrySet(c.Bytes() + bytes) }

// Add is like [Claim.Set] for a change of the size.
func (c *Claim) Add(bytes int) { c.Set(c.Bytes() + bytes) }

// Release empties the claim. It can be used again.
func (c *Claim) Release() { c.Set(0) }
