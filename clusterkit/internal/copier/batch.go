package copier

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/appdata"
)

// A batch is the answer to a request for a page. All numbers are unsigned varints, and a string is
// its length followed by its bytes.
//
//	for each item:  kindValue or kindDeleted, epoch, counter, key, value
//	then:           kindEnd, the items and the bytes of the page, its last key
//	then:           the CRC-32C of everything before, in four bytes, little-endian
//
// The page has more items than the batch if the target already holds some.
type batch struct {
	items []appdata.Item
	page  appdata.Extent
	// encodedBytes is its size on the network.
	encodedBytes int
}

const (
	kindValue = iota
	kindDeleted
	kindEnd
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)

	errChecksum  = errors.New("a batch was damaged on its way: its checksum is wrong")
	errMalformed = errors.New("a batch has an unknown format")
)

// appendItemHead appends all of an item but the bytes of its value.
func appendItemHead(b []byte, item appdata.Item) []byte {
	kind := uint64(kindValue)
	if item.Deleted {
		kind = kindDeleted
	}
	b = binary.AppendUvarint(b, kind)
	b = binary.AppendUvarint(b, item.Version.Epoch)
	b = binary.AppendUvarint(b, item.Version.Counter)
	b = appendString(b, item.Key)
	return binary.AppendUvarint(b, uint64(len(item.Value)))
}

func appendItem(b []byte, item appdata.Item) []byte {
	return append(appendItemHead(b, item), item.Value...)
}

// appendEnd completes a batch whose items are in b.
func appendEnd(b []byte, page appdata.Extent) []byte {
	b = binary.AppendUvarint(b, kindEnd)
	b = binary.AppendUvarint(b, uint64(page.Items))
	b = binary.AppendUvarint(b, uint64(page.Bytes))
	b = appendString(b, page.Last)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func appendString(b []byte, s string) []byte {
	return append(binary.AppendUvarint(b, uint64(len(s))), s...)
}

// decodeBatch checks and decodes a batch. The values point into encoded.
func decodeBatch(encoded []byte) (batch, error) {
	end := len(encoded) - crc32.Size
	if end < 0 || crc32.Checksum(encoded[:end], castagnoli) != binary.LittleEndian.Uint32(encoded[end:]) {
		return batch{}, errChecksum
	}
	b := batch{encodedBytes: len(encoded)}
	d := decoder{rest: encoded[:end]}
	kind := d.number()
	for !d.failed && (kind == kindValue || kind == kindDeleted) && len(b.items) < appdata.MaxItems {
		item := appdata.Item{Deleted: kind == kindDeleted}
		item.Version.Epoch = d.number()
		item.Version.Counter = d.number()
		item.Key = string(d.bytes())
		item.Value = d.bytes()
		b.items = append(b.items, item)
		kind = d.number()
	}
	b.page.Items = int(d.number())
	b.page.Bytes = int(d.number())
	b.page.Last = string(d.bytes())
	if d.failed || kind != kindEnd || len(d.rest) > 0 {
		return batch{}, errMalformed
	}
	return b, nil
}

// decoder reads the fields of a batch. After a failure, its results have no meaning.
type decoder struct {
	rest   []byte
	failed bool
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.failed = true
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

func (d *decoder) bytes() []byte {
	length := d.number()
	if length > uint64(len(d.rest)) {
		d.failed = true
		return nil
	}
	b := d.rest[:length:length]
	d.rest = d.rest[length:]
	return b
}
