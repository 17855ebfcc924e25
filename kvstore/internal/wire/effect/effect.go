// Package effect encodes the effects of a write as a log entry. The primary decides
// the effects, for example the new value of a counter, and every replica
// applies them. The encoding is sent between replicas and stored in the log, so
// it carries a version.
//
// An entry without effects is empty; the replication protocol uses it as
// its no-op. Any other entry is
//
//	version (1 byte) | clock | effect ...
//	effect = kind (1 byte) | key length | key [ | expiry | value length | value ] [ | epoch | LSN ]
//
// with numbers as minimal unsigned varints; a [Delete] has no value. Since protocol 2,
// the highest bit of the kind marks an effect with a version of its own. Since
// protocol 3, the three bits below it have the type of the value, and the
// next one marks the deletion of an expired value. Every
// [Entry] has exactly one encoding, hence equal entries are equal bytes on all
// replicas.
package effect

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/internal/memory"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
)

// Kind is what an effect does to its key.
type Kind uint8

const (
	// Set gives the key a new value.
	Set Kind = 1
	// Delete removes the key. It has no effect if the key does not exist.
	Delete Kind = 2
)

// hasVersion is added to the kind in the encoding of an effect with a Version.
const hasVersion = 0x80

// The encoding of a kind also has the bit isExpired, and the Type from typeShift on.
const (
	isExpired = 0x08
	kindMask  = isExpired - 1
	typeShift = 4
)

func (k Kind) String() string {
	switch k {
	case Set:
		return "set"
	case Delete:
		return "delete"
	default:
		return fmt.Sprintf("kind %d", uint8(k))
	}
}

// Effect is one effect. Key is never empty; Type, Value and Expires belong to a [Set].
type Effect struct {
	Kind Kind
	Type valuetype.Type
	// Expired is set for a [Delete] of a value that has expired.
	Expired    bool
	Key, Value []byte
	// Expires is the time on the partition's clock, in milliseconds, from which
	// on the value reads as absent. 0 means never.
	Expires uint64
	// Version is set for a write of a transaction that another partition has decided. Its
	// client got the version before this entry existed.
	Version partition.Position
}

// VersionIn returns the version that the effect writes as part of the entry at a position.
func (o *Effect) VersionIn(entry partition.Position) partition.Position {
	if o.versioned() {
		return o.Version
	}
	return entry
}

func (o *Effect) versioned() bool { return o.Version != partition.Position{} }

// Add is like append, but doubles the memory when it is full. For a long list, append adds only a
// quarter, and so allocates five times the final size in all.
func Add(effects []Effect, e Effect) []Effect {
	if len(effects) == cap(effects) {
		effects = slices.Grow(effects, len(effects))
	}
	return append(effects, e)
}

// Entry is the content of one log entry. Its effects are applied together.
type Entry struct {
	// Clock is the partition's clock when the entry was made, in milliseconds.
	Clock   uint64
	Effects []Effect
}

// ErrInvalid is returned by [Decode] for bytes that are damaged or were written
// by a newer version.
var ErrInvalid = errors.New("invalid operation encoding")

// version is the version of the encoding. Package protocol says how to change it.
const version = 2

// minEncoded is the smallest encoded effect: kind, key length, one byte.
const minEncoded = 3

// Append appends the encoding of e to dst and returns the extended slice. An
// entry without effects has an empty encoding. Append panics if an effect
// has an empty key or an unknown kind, because [Decode] would reject the
// result.
func Append(dst []byte, e Entry) []byte {
	if len(e.Effects) == 0 {
		return dst
	}
	dst = append(dst, version)
	dst = binary.AppendUvarint(dst, e.Clock)
	for _, o := range e.Effects {
		if len(o.Key) == 0 || (o.Kind != Set && o.Kind != Delete) {
			panic(fmt.Sprintf("effect: cannot encode %v of a key of %d bytes", o.Kind, len(o.Key)))
		}
		kind := byte(o.Kind) | byte(o.Type)<<typeShift
		if o.Expired {
			kind |= isExpired
		}
		if o.versioned() {
			kind |= hasVersion
		}
		dst = append(dst, kind)
		dst = appendBytes(dst, o.Key)
		if o.Kind == Set {
			dst = binary.AppendUvarint(dst, o.Expires)
			dst = appendBytes(dst, o.Value)
		}
		if o.versioned() {
			dst = binary.AppendUvarint(binary.AppendUvarint(dst, o.Version.Epoch), o.Version.LSN)
		}
	}
	return dst
}

// Own returns the encoding of e in a new buffer. It also makes the keys and
// values of e.Effects point into that buffer, so that the caller can reuse the
// memory that held them before.
func Own(e Entry) []byte {
	b := Append(make([]byte, 0, Size(e)), e)
	if len(b) == 0 {
		return b
	}
	_, rest, _ := cutNumber(b[1:])
	for i := range e.Effects {
		e.Effects[i], rest, _ = next(rest)
	}
	return b
}

// Size returns the length of the encoding of e.
func Size(e Entry) int {
	if len(e.Effects) == 0 {
		return 0
	}
	n := 1 + uvarintLen(e.Clock)
	for i := range e.Effects {
		o := &e.Effects[i]
		n += 1 + uvarintLen(uint64(len(o.Key))) + len(o.Key)
		if o.Kind == Set {
			n += uvarintLen(o.Expires) + uvarintLen(uint64(len(o.Value))) + len(o.Value)
		}
		if o.versioned() {
			n += uvarintLen(o.Version.Epoch) + uvarintLen(o.Version.LSN)
		}
	}
	return n
}

func uvarintLen(n uint64) int { return (bits.Len64(n|1) + 6) / 7 }

// Decode returns the entry encoded in b, which is empty if b is. Keys and
// values point into b. Decode validates b before it allocates memory, so
// invalid input cannot exhaust it. Errors wrap [ErrInvalid].
func Decode(b []byte) (Entry, error) { return decodeInto(nil, b) }

// decodeInto is like [Decode], but uses the memory of effects if the effects fit.
func decodeInto(effects []Effect, b []byte) (Entry, error) {
	if len(b) == 0 {
		return Entry{}, nil
	}
	if b[0] != version {
		return Entry{}, fmt.Errorf("%w: version %d, this program knows version %d", ErrInvalid, b[0], version)
	}
	clock, body, err := cutNumber(b[1:])
	if err != nil {
		return Entry{}, fmt.Errorf("%w: clock: %w", ErrInvalid, err)
	}
	if len(body) < minEncoded {
		return Entry{}, fmt.Errorf("%w: %d bytes hold no operation", ErrInvalid, len(b))
	}
	count := 0
	for rest := body; len(rest) > 0; count++ {
		if _, rest, err = next(rest); err != nil {
			return Entry{}, fmt.Errorf("%w: operation %d: %w", ErrInvalid, count, err)
		}
	}
	if cap(effects) < count {
		effects = make([]Effect, count)
	}
	effects = effects[:count]
	for i := range effects {
		effects[i], body, _ = next(body)
	}
	return Entry{Clock: clock, Effects: effects}, nil
}

var (
	errKind      = errors.New("unknown kind")
	errEmptyKey  = errors.New("empty key")
	errLength    = errors.New("number is not a minimal varint")
	errTruncated = errors.New("ends early")
)

// next splits the first effect off b, which must not be empty.
func next(b []byte) (o Effect, rest []byte, err error) {
	o.Kind = Kind(b[0] & kindMask)
	o.Type = valuetype.Type((b[0] &^ hasVersion) >> typeShift)
	o.Expired = b[0]&isExpired != 0
	isSet := o.Kind == Set && !o.Expired && o.Type.Valid()
	isDelete := o.Kind == Delete && o.Type == valuetype.String
	if !isSet && !isDelete {
		return Effect{}, nil, errKind
	}
	if o.Key, rest, err = cutBytes(b[1:]); err != nil {
		return Effect{}, nil, err
	}
	if len(o.Key) == 0 {
		return Effect{}, nil, errEmptyKey
	}
	if o.Kind == Set {
		if o.Expires, rest, err = cutNumber(rest); err != nil {
			return Effect{}, nil, err
		}
		if o.Value, rest, err = cutBytes(rest); err != nil {
			return Effect{}, nil, err
		}
	}
	if b[0]&hasVersion != 0 {
		if o.Version.Epoch, rest, err = cutNumber(rest); err != nil {
			return Effect{}, nil, err
		}
		if o.Version.LSN, rest, err = cutNumber(rest); err != nil {
			return Effect{}, nil, err
		}
		if !o.versioned() {
			return Effect{}, nil, errKind
		}
	}
	return o, rest, nil
}

func appendBytes(dst, s []byte) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(s)))
	return memory.AppendLong(dst, s)
}

func cutNumber(b []byte) (number uint64, rest []byte, err error) {
	number, n := binary.Uvarint(b)
	switch {
	case n == 0:
		return 0, nil, errTruncated
	case n < 0 || n > 1 && b[n-1] == 0:
		return 0, nil, errLength
	}
	return number, b[n:], nil
}

func cutBytes(b []byte) (s, rest []byte, err error) {
	length, b, err := cutNumber(b)
	switch {
	case err != nil:
		return nil, nil, err
	case length > uint64(len(b)):
		return nil, nil, errTruncated
	}
	return b[:length:length], b[length:], nil
}
