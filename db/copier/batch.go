package copier

import (
	"encoding/binary"
	"errors"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/varint"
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
	d := varint.Reader{Rest: encoded[:end]}
	kind := d.Number()
	for !d.Failed && (kind == kindValue || kind == kindDeleted) && len(b.items) < appdata.MaxItems {
		item := appdata.Item{Deleted: kind == kindDeleted}
		item.Version.Epoch = d.Number()
		item.Version.Counter = d.Number()
		item.Key = string(d.Bytes())
		item.Value = d.Bytes()
		b.items = append(b.items, item)
		kind = d.Number()
	}
	b.page.Items = int(d.Number())
	b.page.Bytes = int(d.Number())
	b.page.Last = string(d.Bytes())
	if kind != kindEnd || !d.Complete() {
		return batch{}, errMalformed
	}
	return b, nil
}
