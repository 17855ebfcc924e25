package watch

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/internal/varint"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The cursor of a watch is encoded in unpadded base64 for URLs, with numbers as unsigned
// varints:
//
//	format (1) | number of the event | count | partition, epoch, LSN ... | CRC32C (4)
//
// The CRC also covers the scope: the database, the UUID of the cluster and the prefix.
const (
	cursorFormat  = 2
	checksumBytes = 4
)

var (
	errCursor = api.Errorf(api.CodeBadRequest,
		"the cursor is not from a watch of this cluster with this prefix and database")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// cursorScope returns what the cursors of a watch are valid for.
func cursorScope(cluster string, database int, prefix []byte) []byte {
	var scope []byte
	if database != 0 {
		scope = append(scope, byte(database))
	}
	scope = append(scope, cluster...)
	return append(scope, prefix...)
}

func encodeCursor(number uint64, positions []progress, scope []byte) string {
	b := make([]byte, 0, 16+8*len(positions))
	b = append(b, cursorFormat)
	b = binary.AppendUvarint(b, number)
	b = binary.AppendUvarint(b, uint64(len(positions)))
	for _, p := range positions {
		b = binary.AppendUvarint(b, uint64(p.Partition))
		b = binary.AppendUvarint(b, p.At.Epoch)
		b = binary.AppendUvarint(b, p.At.LSN)
	}
	b = binary.LittleEndian.AppendUint32(b, cursorChecksum(b, scope))
	return base64.RawURLEncoding.EncodeToString(b)
}

func cursorChecksum(b, scope []byte) uint32 {
	return crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, scope)
}

// decodeCursor returns at least one position, or errCursor.
func decodeCursor(text string, scope []byte) (number uint64, positions []progress, err error) {
	numbers, ok := openCursor(text, scope)
	if !ok {
		return 0, nil, errCursor
	}
	r := varint.Reader{Rest: numbers}
	number = r.Number()
	count := r.Number()
	if count == 0 || count > uint64(min(len(r.Rest), maxWatched)) {
		return 0, nil, errCursor
	}
	previous := -1
	for range count {
		var p progress
		p.Partition = int(r.Number())
		p.At.Epoch = r.Number()
		p.At.LSN = r.Number()
		if r.Failed || p.Partition <= previous || p.At.Epoch == 0 {
			return 0, nil, errCursor
		}
		positions = append(positions, p)
		previous = p.Partition
	}
	return number, positions, nil
}

// openCursor checks the format and the checksum of a cursor, and returns the bytes between them.
func openCursor(text string, scope []byte) (numbers []byte, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < 1+checksumBytes || b[0] != cursorFormat {
		return nil, false
	}
	end := len(b) - checksumBytes
	if cursorChecksum(b[:end], scope) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, false
	}
	return b[1:end], true
}
