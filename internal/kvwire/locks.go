package kvwire

// PathLocks is followed by the percent-encoded name of a lock.
//
//   - POST acquires the lock for the time in [QueryTTL], and returns it as api.Lock. While the
//     lock is held or has waiters, the answer is api.CodeConditionFailed. With [QueryWait], the
//     request first waits in the queue of the lock.
//   - PUT with [QueryToken] renews the lock for another [QueryTTL].
//   - DELETE with [QueryToken] releases it. With [QueryTicket], it leaves the queue, and releases
//     a lock that the POST with the same request ID has got.
//   - GET returns the lock, or api.CodeNotFound if it is free.
//
// The token of a lock is the value of the key [LockKey]. So a batch that begins with an
// api.OpCheck of this key takes effect only while its sender holds the lock.
const PathLocks = "/v1/locks/"

// PathLockList responds to GET with an api.LockPage. It takes [QueryPrefix], [QueryCursor] and [QueryLimit].
const PathLockList = "/v1/locks"

// The default and the highest [QueryLimit] of [PathLockList].
const (
	DefaultListedLocks = 100
	MaxListedLocks     = 1000
)

// HeaderProcess names the process that asks for a lock, as HOST:PID.
const HeaderProcess = "Clusterkit-Process"

// QueryToken is the token of a lock.
const QueryToken = "token"

// QueryWait is how long a request waits for a lock, as a duration such as 30s.
const QueryWait = "wait"

// QueryTicket lets a client keep its place in the queue from one request to the next, also on
// another node. The first request has [NewTicket]. An error has the ticket in the detail of this name.
const QueryTicket = "ticket"

// NewTicket is the value of [QueryTicket] for a client that has none yet.
const NewTicket = "new"

// Limits of waiting for a lock, in milliseconds.
const (
	MaxLockWait = 24 * 3600 * 1000
	// LockPlaceKept is how long the queue waits for the next request with a ticket. A later one
	// still goes ahead of all clients that came after it and have not had their turn.
	LockPlaceKept = 2000
)

// DefaultLockTTL is the default of [QueryTTL] for a lock, in milliseconds.
const DefaultLockTTL = 10_000

// LockTokenLSNBits is the share of the log position in the token of a lock. The bits above it are
// the epoch of the lock's partition.
const LockTokenLSNBits = 40

// LockKey returns the key that stores a lock. A batch can check it beside any other keys.
func LockKey(name string) string { return "lock/" + name }
