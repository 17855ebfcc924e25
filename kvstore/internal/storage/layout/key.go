// Package layout defines the keys and values that the store keeps in Badger. It only encodes and
// decodes them. Package protocol says how to change a format.
package layout

import (
	"encoding/binary"
	"fmt"
)

// Keys in Badger:
//
//	partition (4) | generation (8) | key             an item
//	0xffffffff | 'c' | partition (4)                 a checkpoint
//	0xffffffff | 'g' | partition (4) | generation    a mark of garbage
//	0xffffffff | 'd' | partition (4)                 a mark of damage
//	0xffffffff | 'l' | partition (4)                 an unfinished load
//	0xffffffff | 'i'                                 the identity
//	0xffffffff | 'p'                                 padding, which fills a memtable
//
// Numbers are big-endian, so that each generation is a contiguous range of keys.
const (
	ownPartition = 1<<32 - 1
	// ItemPrefix is the length of a generation in the key of an item.
	ItemPrefix = 4 + 8

	// maxPartition avoids a collision with the keys that Badger reserves,
	// "!badger!".
	maxPartition = 1<<24 - 1
)

// Generation identifies one copy of a partition's data within the store. A new copy
// gets a new number.
type Generation struct {
	Partition uint32
	Number    uint64
}

// CheckPartition returns an error if the keys have no room for a partition.
func CheckPartition(partition uint32) error {
	if partition > maxPartition {
		return fmt.Errorf("storage: partition %d is out of range, the greatest is %d", partition, maxPartition)
	}
	return nil
}

// AppendPrefix appends the bytes with which the keys of all items of g begin.
func (g Generation) AppendPrefix(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, g.Partition)
	return binary.BigEndian.AppendUint64(dst, g.Number)
}

// Key returns the Badger key of an item. It allocates the key, because Badger keeps
// it.
func (g Generation) Key(key []byte) []byte {
	return append(g.AppendPrefix(make([]byte, 0, ItemPrefix+len(key))), key...)
}

// ParseGeneration returns the generation that a Badger key belongs to. ok is false for
// keys that the store uses itself.
func ParseGeneration(key []byte) (g Generation, ok bool) {
	if len(key) < ItemPrefix || binary.BigEndian.Uint32(key) > maxPartition {
		return Generation{}, false
	}
	return Generation{Partition: binary.BigEndian.Uint32(key), Number: binary.BigEndian.Uint64(key[4:])}, true
}

// OwnKey returns the start of the keys of one kind that the store uses itself.
func OwnKey(kind byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, ownPartition), kind)
}

// IdentityKey returns the key whose value identifies the store.
func IdentityKey() []byte { return OwnKey('i') }

// GarbagePrefix returns the start of each [Generation.Mark].
func GarbagePrefix() []byte { return OwnKey('g') }

// Mark returns the key that marks g as garbage. The mark of a generation that is
// being loaded is deleted when the load is committed.
func (g Generation) Mark() []byte { return g.AppendPrefix(GarbagePrefix()) }

// DamagePrefix returns the start of each [DamageKey].
func DamagePrefix() []byte { return OwnKey('d') }

// DamageKey returns the key that marks a partition's data as damaged. Its value is
// the reason.
func DamageKey(partition uint32) []byte {
	return binary.BigEndian.AppendUint32(DamagePrefix(), partition)
}

// LoadPrefix returns the start of each [LoadKey].
func LoadPrefix() []byte { return OwnKey('l') }

// LoadKey returns the key of the record of a partition's unfinished load.
func LoadKey(partition uint32) []byte {
	return binary.BigEndian.AppendUint32(LoadPrefix(), partition)
}

// CheckpointPrefix returns the start of each [CheckpointKey].
func CheckpointPrefix() []byte { return OwnKey('c') }

// CheckpointKey returns the key of a partition's checkpoint.
func CheckpointKey(partition uint32) []byte {
	return binary.BigEndian.AppendUint32(CheckpointPrefix(), partition)
}
