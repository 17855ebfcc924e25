package cache

import (
	"encoding/binary"

	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// name identifies an item within a shard.
type name struct {
	hash  uint32
	owner Owner
	key   []byte
}

// record is an item in its chain of cells:
//
//	hash (4) | type and found (1) | owner | key size | data size | epoch | LSN | expiry | key | data
//
// The numbers without a size are varints. With keys and data below 4 GiB, all before the key fits
// into the first cell.
type record struct {
	// header is the item without its data.
	header Item
	data   cursor
}

const (
	hashBytes  = 4
	fixedBytes = hashBytes + 1
)

func appendHeader(dst []byte, n name, item Item) []byte {
	found := byte(0)
	if item.Found {
		found = 1
	}
	dst = binary.LittleEndian.AppendUint32(dst, n.hash)
	dst = append(dst, byte(item.Type)<<1|found)
	dst = binary.AppendUvarint(dst, uint64(n.owner))
	dst = binary.AppendUvarint(dst, uint64(len(n.key)))
	dst = binary.AppendUvarint(dst, uint64(len(item.Data)))
	dst = binary.AppendUvarint(dst, item.Epoch)
	dst = binary.AppendUvarint(dst, item.LSN)
	return binary.AppendUvarint(dst, item.Expires)
}

// hashOf returns the hash in the first cell of a record.
func hashOf(first *cell) uint32 { return binary.LittleEndian.Uint32(first.data[:]) }

// openRecord reads the record that begins at the cursor. It returns false if that has another name.
func openRecord(c cursor, n name) (record, bool) {
	c.offset = fixedBytes
	owner := Owner(c.uvarint())
	keyBytes := int(c.uvarint())
	var header Item
	header.Found = c.cell.data[hashBytes]&1 == 1
	header.Type = valuetype.Type(c.cell.data[hashBytes] >> 1)
	header.Unread = int(c.uvarint())
	header.Epoch = c.uvarint()
	header.LSN = c.uvarint()
	header.Expires = c.uvarint()
	if owner != n.owner || keyBytes != len(n.key) || !c.matches(n.key) {
		return record{}, false
	}
	return record{header: header, data: c}, true
}

// uvarint passes a number of the header, and returns it.
func (c *cursor) uvarint() uint64 {
	number, size := binary.Uvarint(c.cell.data[c.offset:])
	c.offset += size
	return number
}

// item returns the item, with a copy of its data if they have at most maxData bytes.
func (r *record) item(maxData int, scratch *message.Scratch) Item {
	item := r.header
	if item.Found && item.Unread <= maxData {
		item.Data = scratch.Bytes(item.Unread)
		item.Unread = 0
		r.data.read(item.Data)
	}
	return item
}
