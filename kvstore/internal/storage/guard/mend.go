package guard

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/dgraph-io/badger/v4/fb"
	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/y"
	"google.golang.org/protobuf/proto"
)

// Mending rewrites the damaged blocks of Badger's tables, so that Badger can read past them.
//
// Badger trusts the structure of a block. If that is damaged, a compaction panics in a goroutine
// that no caller can guard, or it drops the rest of the table. A mended block has the same place
// and length, and the entries that could still be read. It may lack entries, and its values may be
// wrong: the caller must find that out.

// DamagedBlock is a block whose structure is damaged, or in which one wrong byte alters or hides a key.
type DamagedBlock struct {
	// Table is the name of the file.
	Table string
	// First and Last enclose the keys that the block had. Last is nil in the last block of a table.
	First, Last []byte
	// Lossless is set if the repair restores the original block, because only one byte is wrong.
	Lossless bool

	offset int64
	mended []byte
}

// FindDamage returns the blocks of an uncompressed table that need mending. A block needs none if only its
// values are damaged.
func FindDamage(table string) (found []DamagedBlock, err error) {
	file, err := os.Open(table)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	index, err := readIndex(file)
	if err != nil {
		return nil, fmt.Errorf("the index of %s: %w", table, err)
	}
	var content []byte
	for i := range index.OffsetsLength() {
		var place fb.BlockOffset
		index.Offsets(&place, i)
		content = append(content[:0], make([]byte, place.Len())...)
		if _, err := file.ReadAt(content, int64(place.Offset())); err != nil {
			return found, err
		}
		if matchesChecksum(content) {
			continue
		}
		keys := keysOf(index, i)
		mended := rebuild(content, keys)
		original := correct(content, keys)
		altersKeys := original != nil && !slices.EqualFunc(salvage(original, keys), salvage(content, keys), sameKeyAndFlags)
		if bytes.Equal(mended, content) && !altersKeys {
			continue
		}
		if original != nil {
			mended = original
		}
		found = append(found, DamagedBlock{
			Table:    table,
			First:    y.ParseKey(keys.first),
			Last:     y.ParseKey(keys.limit),
			Lossless: original != nil,
			offset:   int64(place.Offset()),
			mended:   mended,
		})
	}
	return found, nil
}

// Mend overwrites the block. Badger may have the table open: it maps the file, and caches no block.
func (b DamagedBlock) Mend() error {
	file, err := os.OpenFile(b.Table, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = file.WriteAt(b.mended, b.offset)
	return errors.Join(err, file.Sync(), file.Close())
}

// readIndex reads the end of a table: index | length (4) | checksum | length (4).
func readIndex(file *os.File) (*fb.TableIndex, error) {
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	checksum, start, err := readField(file, info.Size())
	if err != nil {
		return nil, err
	}
	index, _, err := readField(file, start)
	if err != nil {
		return nil, err
	}
	if len(index) == 0 || !hasChecksum(index, checksum) {
		return nil, errors.New("the checksum does not match")
	}
	return fb.GetRootAsTableIndex(index, 0), nil
}

// readField returns the bytes that are followed by their length, which ends at the given offset.
func readField(file io.ReaderAt, end int64) (field []byte, start int64, err error) {
	var length [numberSize]byte
	end -= numberSize
	if _, err := file.ReadAt(length[:], end); err != nil {
		return nil, 0, err
	}
	start = end - int64(binary.BigEndian.Uint32(length[:]))
	if start < 0 {
		return nil, 0, io.ErrUnexpectedEOF
	}
	field = make([]byte, end-start)
	_, err = file.ReadAt(field, start)
	return field, start, err
}

func matchesChecksum(block []byte) bool {
	body, checksum := cutItems(block, 1)
	return len(checksum) > 0 && hasChecksum(body, checksum)
}

func hasChecksum(data, encoded []byte) bool {
	var checksum pb.Checksum
	if proto.Unmarshal(encoded, &checksum) != nil || checksum.GetAlgo() != pb.Checksum_CRC32C {
		return false
	}
	return y.VerifyChecksum(data, &checksum) == nil
}
