package api

// Verify ends the path that compares the copies of a partition: POST /v1/partitions/ID/verify.
const Verify = "/verify"

// Verification is the result of comparing all in-sync copies of a partition at one
// position of its log.
type Verification struct {
	Partition string `json:"partition"`
	// Position is the last log entry that the comparison covers, as "epoch.lsn".
	Position string `json:"position"`
	// OK is true when every copy is [CopyOK], and no collection is damaged.
	OK     bool           `json:"ok"`
	Copies []VerifiedCopy `json:"copies"`
	// CollectionsChecked is true if the primary has read all collections. It does not if its own copy
	// is damaged.
	CollectionsChecked bool `json:"collections_checked,omitempty"`
	// DamagedCount is the number of damaged collections. Damaged has the first of them, up to about
	// 2,000, and only those that the user may read.
	DamagedCount int                 `json:"damaged_count,omitempty"`
	Damaged      []DamagedCollection `json:"damaged,omitempty"`
}

// DamagedCollection is a collection that lacks pages on all copies. Commands fail when they need them.
type DamagedCollection struct {
	// Key is set if the name is text, and otherwise KeyBase64.
	Key       *string `json:"key,omitempty"`
	KeyBase64 []byte  `json:"key_base64,omitempty"`
	Database  int     `json:"db,omitempty"`
	Type      string  `json:"type"`
	// Length is the number of elements that it should have. A backup or an export gets Readable of them.
	Length   int `json:"length"`
	Readable int `json:"readable"`
}

// Name returns the key, from whichever field has it.
func (d DamagedCollection) Name() []byte { return bytesOf(d.Key, d.KeyBase64) }

// VerifiedCopy is the result for one copy.
type VerifiedCopy struct {
	Node    string    `json:"node"`
	Primary bool      `json:"primary,omitempty"`
	State   CopyState `json:"state"`
	// Items is the number of items in the copy at the position, and Digest their
	// checksum.
	Items  uint64 `json:"items"`
	Digest string `json:"digest,omitempty"`
	// Bytes is the amount of data that was read from the disk.
	Bytes uint64 `json:"bytes"`
	// Remade is true if the copy is being replaced from the others.
	Remade bool   `json:"remade,omitempty"`
	Detail string `json:"detail,omitempty"`
}

// CopyState is the state of a copy.
type CopyState string

const (
	// CopyOK: the data on the disk is intact and equal to the primary's.
	CopyOK CopyState = "ok"
	// CopyDiffers: the data on the disk is intact, but differs from the primary's.
	CopyDiffers CopyState = "differs"
	// CopyDamaged: the data on the disk is damaged.
	CopyDamaged CopyState = "damaged"
	// CopyNotReachable: the copy could not be checked.
	CopyNotReachable CopyState = "not reachable"
)
