package command

import (
	"strconv"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file has the inputs of an evaluation: the state of the keys, and the time.

// Item is the state of a key: whether it exists, and its type, value, expiry and version.
type Item struct {
	Found bool
	Type  valuetype.Type
	// Data is the value of a string. For a collection, such as a hash or a list, it is the head: the
	// encoded root of its tree.
	Data []byte
	// Unread is the size of the value if only the metadata were read, as for EXISTS. Data is then nil.
	Unread int
	// Expires is when the value expires, in milliseconds on the cluster's clock, or 0 for never.
	Expires uint64
	// Version is the position in the log of the write that has stored the value. It is zero in the
	// [Tx] that writes the value, because that write is not in the log yet.
	Version partition.Position
}

// ItemOf returns the state that a key has after the write e. at is the position of the log entry that
// has e.
func ItemOf(e effect.Effect, at partition.Position) Item {
	if e.Kind == effect.Delete {
		return Item{}
	}
	return Item{Found: true, Type: e.Type, Data: e.Value, Expires: e.Expires, Version: e.VersionIn(at)}
}

// Expired reports whether the item has a value that counts as absent at this time.
func (i Item) Expired(clock uint64) bool { return i.Found && i.Expires != 0 && i.Expires <= clock }

// Version formats a position in the log as the version that clients see. For example, entry 7 from the
// primary of epoch 1 is "1.7". It returns "" for the zero position.
func Version(at partition.Position) string {
	if at == (partition.Position{}) {
		return ""
	}
	var buffer [20 + 1 + 20]byte
	b := strconv.AppendUint(buffer[:0], at.Epoch, 10)
	b = append(b, '.')
	b = strconv.AppendUint(b, at.LSN, 10)
	return string(b)
}

// Want says what a [Tx] needs of a key that it asks its [Source] for.
type Want struct {
	// Value asks for the value. Without it, the source may return only the metadata, with the size of
	// the value in [Item.Unread].
	Value bool
	// MaxValue, unless it is 0, lets the source treat a longer value as if Value were not set.
	MaxValue int
	// Latest asks for the state after all writes in the log, including those that are not committed
	// yet. It is false for a request that only reads this one key, such as a GET. The clients of those
	// writes have no response yet, so the read may take effect before them, and need not wait for their
	// commit.
	Latest bool
	// Scratch is the memory into which the source may copy the value: see [Host.Scratch].
	Scratch *message.Scratch
}

// Source is where a [Tx] reads the keys that it has not written itself. For a client's request, that is
// the partition on its primary, or the replicas of a node. The methods get stored keys (see [StoredKey]),
// and must not keep them after they return.
type Source interface {
	// Item returns the state of a key. An error ends the evaluation.
	Item(key []byte, want Want) (Item, error)
	// Absence returns the stamp of a key that does not exist: a string that WATCH keeps in place of a
	// version, see [Stamp]. The stamp must change if the key is set, so that EXEC notices a key that
	// was created and deleted again. It may also change without a write, which only makes an EXEC
	// fail.
	Absence(key []byte) string
}

// Time is the moment at which a plan is evaluated. The caller passes it in, because this package reads
// no clock and has no randomness of its own.
type Time struct {
	// Clock is the cluster's clock in milliseconds, by which values expire. It is not the time of day.
	// Adding DayOffset gives the Unix time in milliseconds, as this node measures it.
	Clock     uint64
	DayOffset int64
	// Seed differs for each evaluation in the cluster. It seeds the random numbers of commands such as
	// SPOP.
	Seed uint64
}
