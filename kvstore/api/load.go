package api

import "github.com/skshohagmiah/clusterkit/internal/kvwire"

// MaxLargeLoadJSON limits the body of a [LoadRequest] or a [DigestRequest]. It has room for the
// largest element in base64.
const MaxLargeLoadJSON = 2 * MaxLargeValueBytes

// LoadRequest has 1 to [kvwire.MaxLoadParts] parts.
type LoadRequest struct {
	Parts []LoadPart `json:"parts"`
}

// LoadPart has elements of a collection. In JSON, all bytes are base64.
type LoadPart struct {
	Key []byte `json:"key_base64"`
	// Type is as in [Result.Type].
	Type string `json:"type"`
	// Elements have these words: a field and its value in a hash, one value in a list or a set, a
	// member and its score in a sorted set, and an ID with fields and values in a stream.
	Elements [][][]byte      `json:"elements_base64,omitempty"`
	Step     kvwire.LoadStep `json:"step,omitempty"`
	// Generation is an odd random number that is the same in all steps of a staged collection.
	Generation uint64 `json:"generation,string,omitempty"`

	// The other fields are for [kvwire.LoadWhole] and [kvwire.LoadEnd], which replace the value of the key.

	// If is [IfAny], [IfAbsent] or [IfPresent].
	If Condition `json:"if,omitempty"`
	// TTL is the time to live in milliseconds, or 0 for no expiry.
	TTL int64 `json:"ttl_ms,omitempty"`
	// State is optional, and like "last_id=7-0 max_deleted_id=3-0 entries_added=7" for a stream.
	State string `json:"state,omitempty"`
}

// DigestRequest has 1 to [kvwire.MaxLoadParts] queries.
type DigestRequest struct {
	Queries []DigestQuery `json:"queries"`
}

// DigestQuery compares a key with a collection that the client has.
type DigestQuery struct {
	Key []byte `json:"key_base64"`
	// The node reads elements only if the key has this Type and Length.
	Type   string `json:"type"`
	Length int    `json:"length"`
	// From is 0, or the [Digest.Next] of the last answer.
	From int `json:"from,omitempty"`
}

// DigestAnswer has a digest for each query.
type DigestAnswer struct {
	Digests []Digest `json:"digests"`
}

// Digest describes a key, and some elements of its collection.
type Digest struct {
	// Head is the result of [OpHead].
	Head Result `json:"head"`
	// Fits is set if the key has the type and the length of the query.
	Fits bool `json:"fits,omitempty"`
	// Sum is the sum of the hashes of the elements from the query's position to before Next. Next is
	// 0 if these are the last ones.
	Sum  uint64 `json:"sum,string,omitempty"`
	Next int    `json:"next,omitempty"`
}
