package storage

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
//	0xffffffff | 'p'                                 padding, see writeOut
//
// Numbers are big-endian, so that each generation is a contiguous range of keys.
const (
	ownPartition = 1<<32 - 1
	itemPrefix   = 4 + 8

	// maxPartition avoids a collision with the keys that Badger reserves,
	// "!badger!".
	maxPartition = 1<<24 - 1
)

// generation identifies one copy of a partition's data within the store. A new copy
// gets a new number.
type generation struct {
	partition uint32
	number    uint64
}

func checkPartition(partition uint32) error {
	if partition > maxPartition {
		return fmt.Errorf("storage: partition %d is out of range, the greatest is %d", partition, maxPartition)
	}
	return nil
}

func (g generation) appendPrefix(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint32(dst, g.partition)
	return binary.BigEndian.AppendUint64(dst, g.number)
}

// key returns the Badger key of an item. It allocates the key, because Badger keeps
// it.
func (g generation) key(key []byte) []byte {
	return append(g.appendPrefix(make([]byte, 0, itemPrefix+len(key))), key...)
}

// parseGeneration returns the generation that a Badger key belongs to. ok is false for
// keys that the store uses itself.
func parseGeneration(key []byte) (g generation, ok bool) {
	if len(key) < itemPrefix || binary.BigEndian.Uint32(key) > maxPartition {
		return generation{}, false
	}
	return generation{binary.BigEndian.Uint32(key), binary.BigEndian.Uint64(key[4:])}, true
}

func ownKey(kind byte) []byte {
	return append(binary.BigEndian.AppendUint32(nil, ownPartition), kind)
}

func identityKey() []byte { return ownKey('i') }

func garbagePrefix() []byte { return ownKey('g') }

// mark returns the key that marks g as garbage. The mark of a generation that is
// being loaded is deleted when the load is committed.
func (g generation) mark() []byte { return g.appendPrefix(garbagePrefix()) }

func damagePrefix() []byte { return ownKey('d') }

// damageKey returns the key that marks a partition's data as damaged. Its value is
// the reason.
func damageKey(partition uint32) []byte {
	return binary.BigEndian.AppendUint32(damagePrefix(), partition)
}

func loadPrefix() []byte { return ownKey('l') }

func loadKey(partition uint32) []byte {
	return binary.BigEndian.AppendUint32(loadPrefix(), partition)
}

func checkpointPrefix() []byte { return ownKey('c') }

func checkpointKey(partition uint32) []byte {
	return binary.BigEndian.AppendUint32(checkpointPrefix(), partition)
}
