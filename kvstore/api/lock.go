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
	// Holder and Age, the milliseconds since the acquisition, are also only in the answer to GET. Holder is
	// nil if both are unknown.
	Holder *Holder `json:"holder,omitempty"`
	Age    int64   `json:"age_ms,omitempty"`
}

// Holder describes the client that has acquired a lock.
type Holder struct {
	// Name is from the header User-Agent, and Process from Clusterkit-Process, in which the Go client sends
	// HOST:PID. The client chooses both, so they may be any text.
	Name    string `json:"name,omitempty"`
	Process string `json:"process,omitempty"`
	// User is empty without authentication. Address is IP:PORT of the connection.
	User    string `json:"user,omitempty"`
	Address string `json:"address,omitempty"`
	// Restricted replaces the other fields if the holder is another user, and the caller is no admin.
	Restricted bool `json:"restricted,omitempty"`
}

// ListedLock is a [Lock] without the token, which would let the reader release it.
type ListedLock struct {
	Name string `json:"name"`
	// NameBase64 has the exact name if that is not UTF-8.
	NameBase64 []byte  `json:"name_base64,omitempty"`
	Holder     *Holder `json:"holder,omitempty"`
	Age        int64   `json:"age_ms"`
	TTL        int64   `json:"ttl_ms"`
	Waiters    int     `json:"waiters"`
}

// LockPage is one page of the held locks, sorted by name. It may be short or empty, and still not be the last.
type LockPage struct {
	Locks []ListedLock `json:"locks"`
	// Cursor requests the next page, and is "" on the last one.
	Cursor string `json:"cursor,omitempty"`
}
