package api

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

// SlowRequests are the latest slow requests of a cluster that the user may see. They contain no values.
type SlowRequests struct {
	// Thresholds has SLOW_REQUEST of each node that has reported, in seconds. 0 means that it records nothing.
	Thresholds map[string]float64 `json:"threshold_seconds"`
	// Requests took at least the threshold of their node. The newest is first.
	Requests []SlowRequest `json:"requests"`
	// Slowest are the same kind of requests, but selected and sorted by duration. The slowest is first.
	Slowest []SlowRequest `json:"slowest"`
	// BelowThreshold took less, but at least a tenth of it. They are not logged.
	BelowThreshold []SlowRequest `json:"below_threshold"`
	// Restricted is set if the user is no admin, and so does not see the senders of other users' requests.
	Restricted bool `json:"restricted,omitempty"`
	// Missing are the nodes whose requests the lists lack.
	Missing []MissingNode `json:"missing,omitempty"`
}

// SlowRequest is one request of a client, and where it spent its time. In JSON, the key has the same form as in a
// [ScanItem].
type SlowRequest struct {
	// Time is when the request ended, and Node is the node to which the client sent it.
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	Sender
	// Op is the Redis command or the operation, such as "hset" or "scan".
	Op string `json:"op"`
	// Key is the first key, the prefix of a scan, or the pattern of KEYS. It is empty if the user may not read it.
	Key       []byte `json:"-"`
	Truncated bool   `json:"truncated,omitempty"`
	Database  int    `json:"db"`
	// Partition is that of the key, or empty.
	Partition     string  `json:"partition,omitempty"`
	RequestBytes  int     `json:"request_bytes"`
	ResponseBytes int     `json:"response_bytes"`
	Seconds       float64 `json:"seconds"`
	// Error is empty if the request succeeded.
	Error Code `json:"error,omitempty"`
	// Waits add up to Seconds. The longest is first.
	Waits []Wait `json:"waits"`
}

// SlowestFirst compares requests, to sort them by falling duration and then from new to old.
func SlowestFirst(a, b SlowRequest) int {
	return cmp.Or(cmp.Compare(b.Seconds, a.Seconds), b.Time.Compare(a.Time))
}

// Wait is the time that a request spent on one cause.
type Wait struct {
	// Cause is a word such as "follower", "fsync", "lock" or "admission". Later releases may add causes.
	Cause string `json:"cause"`
	// Node is the node at which the cause lies, if there is one.
	Node    string  `json:"node,omitempty"`
	Seconds float64 `json:"seconds"`
}

// String returns the cause with its node, such as "follower node-3".
func (w Wait) String() string { return strings.TrimSpace(w.Cause + " " + w.Node) }

// FormatWaits returns a text such as "follower node-3 349ms, forward node-2 21ms". It leaves out the waits below
// a fiftieth of the longest.
func FormatWaits(waits []Wait) string {
	const negligible = 50
	var parts []string
	for _, wait := range waits {
		if wait.Seconds*negligible >= waits[0].Seconds {
			parts = append(parts, wait.String()+" "+kvwire.FormatSeconds(wait.Seconds))
		}
	}
	return strings.Join(parts, ", ")
}

type plainSlowRequest SlowRequest

type slowRequestJSON struct {
	plainSlowRequest
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
}

// MarshalJSON implements [json.Marshaler].
func (r SlowRequest) MarshalJSON() ([]byte, error) {
	j := slowRequestJSON{plainSlowRequest: plainSlowRequest(r)}
	if len(r.Key) > 0 {
		j.Key, j.KeyBase64 = Text(r.Key)
	}
	return Marshal(j)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (r *SlowRequest) UnmarshalJSON(b []byte) error {
	var j slowRequestJSON
	err := json.Unmarshal(b, &j)
	*r = SlowRequest(j.plainSlowRequest)
	r.Key = bytesOf(j.Key, j.KeyBase64)
	return err
}
