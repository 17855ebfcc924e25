package api

import "encoding/json"

// MaxBusyKeys is the highest number of keys and clients that a request for a [Busy] may ask for.
const MaxBusyKeys = 100

// ReasonDown is the [MissingNode.Reason] of a node whose lease has ended.
const ReasonDown = "it is down"

// Busy shows where the requests of the last seconds went. A busy node estimates them from samples.
type Busy struct {
	// Seconds is the time that the rates cover. It is less on a node that has just started.
	Seconds int `json:"seconds"`
	// Partitions has all partitions, the busiest first.
	Partitions []BusyPartition `json:"partitions"`
	// Keys are the busiest keys that the user may read, the busiest first.
	Keys []BusyKey `json:"keys"`
	// Clients are the most expensive clients that the user may see, the most expensive first. The limit for the
	// keys also applies to them.
	Clients []BusyClient `json:"clients"`
	// Restricted is set if the user is no admin, and so Clients has only its own.
	Restricted bool `json:"restricted,omitempty"`
	// Missing are the nodes whose requests the rates lack.
	Missing []MissingNode `json:"missing,omitempty"`
}

// Rates are requests per second. A command counts once for each of its keys.
type Rates struct {
	Reads  float64 `json:"reads_per_second"`
	Writes float64 `json:"writes_per_second"`
}

// Total returns the reads and writes per second.
func (r Rates) Total() float64 { return r.Reads + r.Writes }

// Plus returns the sum of two rates.
func (r Rates) Plus(other Rates) Rates {
	return Rates{Reads: r.Reads + other.Reads, Writes: r.Writes + other.Writes}
}

// BusyPartition has the requests for the keys of one partition.
type BusyPartition struct {
	Partition string `json:"partition"`
	// Primary is the ID of the primary's node, or "" if there is none.
	Primary string `json:"primary"`
	Rates
	// Unknown is set if the primary has not reported. The rates then have only what other nodes executed.
	Unknown bool `json:"unknown,omitempty"`
}

// BusyKey has the requests for one key. In JSON, the key has the same form as in a [ScanItem].
type BusyKey struct {
	Key []byte `json:"-"`
	// Truncated is set if Key is only the start of a long key. The rates then cover all keys of the
	// partition that begin with it.
	Truncated bool   `json:"truncated,omitempty"`
	Database  int    `json:"db"`
	Partition string `json:"partition"`
	Rates
}

// MissingNode is a node that has not reported.
type MissingNode struct {
	Node   string `json:"node"`
	Reason string `json:"reason"`
}

type plainBusyKey BusyKey

type busyKeyJSON struct {
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
	plainBusyKey
}

// MarshalJSON implements [json.Marshaler].
func (k BusyKey) MarshalJSON() ([]byte, error) {
	j := busyKeyJSON{plainBusyKey: plainBusyKey(k)}
	j.Key, j.KeyBase64 = Text(k.Key)
	return Marshal(j)
}

// UnmarshalJSON implements [json.Unmarshaler].
func (k *BusyKey) UnmarshalJSON(b []byte) error {
	var j busyKeyJSON
	err := json.Unmarshal(b, &j)
	*k = BusyKey(j.plainBusyKey)
	k.Key = bytesOf(j.Key, j.KeyBase64)
	return err
}
