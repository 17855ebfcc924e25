package api

// Limits of the time for which a lock is held without renewal, in milliseconds.
const (
	MinLockTTL = 1000
	MaxLockTTL = 24 * 3600 * 1000
)

// Lock is a lock that is held.
type Lock struct {
	Name string `json:"name"`
	// Token is higher for each holder of the lock. Other systems can refuse the requests of an
	// earlier holder: they remember the highest token that they have seen.
	Token uint64 `json:"token"`
	// TTL is the time until the lock expires, in milliseconds.
	TTL int64 `json:"ttl_ms"`
	// Waiters is the length of the queue. Only the answer to GET has it.
	Waiters int `json:"waiters,omitempty"`
}
