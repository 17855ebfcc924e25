package layout

import "github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"

// Placeholder stands for the data of a value that a replica lacks. It is stored as a corrupt value
// with the original header. Reads of the data therefore fail, while the digest of the partition
// stays equal to that of the other replicas.
type Placeholder struct {
	Size int
	CRC  uint32
}

// noFile is a number that the value log gives to no file.
const noFile = 0

// PlaceholderItem returns the item without its data. b must be intact.
func (b Stored) PlaceholderItem(key []byte) Item {
	size := len(b) - ValueHeader
	if b.Format() == FormatLarge {
		size = max(0, b.Location().ValueBytes(ItemPrefix+len(key)))
	}
	return Item{Key: key, Value: b.WithoutData(), Placeholder: &Placeholder{Size: size, CRC: b.CRC()}}
}

// AppendPlaceholder appends the stored form of an item that has a placeholder. A small value gets
// zeros as its data, and a large one a location in no file.
func AppendPlaceholder(dst []byte, item Item) []byte {
	size := item.Placeholder.Size
	if size < valuelog.MinValue {
		dst = appendHeader(dst, FormatSmall, item.Value, item.Placeholder.CRC)
		return append(dst, make([]byte, size)...)
	}
	dst = appendHeader(dst, FormatLarge, item.Value, item.Placeholder.CRC)
	length := valuelog.RecordBytes(ItemPrefix+len(item.Key), size)
	return AppendLocation(dst, valuelog.Location{File: noFile, Length: uint32(length)})
}

// MayBePlaceholder reports whether b is a placeholder, or a corrupt value that looks like one.
func (g Generation) MayBePlaceholder(key []byte, b Stored) bool {
	return g.FailsChecksum(key, b) || b.Format() == FormatLarge && b.Location().File == noFile
}

// HashItem is [Hasher.Hash] for an item of a partition that is not in its stored form.
func (h *Hasher) HashItem(partition uint32, item Item) uint64 {
	var header [ValueHeader]byte
	return h.Hash(appendHeader(header[:0], FormatSmall, item.Value, item.CRC(partition)), item.Key)
}

// CRC returns the checksum that belongs into the item's header.
func (item *Item) CRC(partition uint32) uint32 {
	if item.Placeholder != nil {
		return item.Placeholder.CRC
	}
	return ValueCRC(partition, item.Key, item.Value)
}

// DataBytes returns the size of the item's data, also if a placeholder stands for them.
func (item *Item) DataBytes() int {
	if item.Placeholder != nil {
		return item.Placeholder.Size
	}
	return len(item.Data)
}
