package watch

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The cursor of a watch is encoded in unpadded base64 for URLs, with numbers as unsigned
// varints:
//
//	format (1) | number of the event | count | partition, epoch, LSN ... | CRC32C (4)
//
// The CRC also covers the database, the UUID of the cluster and the prefix.
const watchFormat = 2

var (
	errCursor  = api.Errorf(api.CodeBadRequest, "cursor: it is not from a watch of this cluster with this prefix and database")
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

func encodeWatch(number uint64, read []progress, scope []byte) string {
	b := append(make([]byte, 0, 16+8*len(read)), watchFormat)
	b = binary.AppendUvarint(binary.AppendUvarint(b, number), uint64(len(read)))
	for _, p := range read {
		b = binary.AppendUvarint(b, uint64(p.Partition))
		b = binary.AppendUvarint(binary.AppendUvarint(b, p.At.Epoch), p.At.LSN)
	}
	b = binary.LittleEndian.AppendUint32(b, watchChecksum(b, scope))
	return base64.RawURLEncoding.EncodeToString(b)
}

func watchChecksum(b, scope []byte) uint32 {
	return crc32.Update(crc32.Checksum(b, castagnoli), castagnoli, scope)
}

func decodeWatch(text string, scope []byte) (number uint64, read []progress, err error) {
	b, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil || len(b) < 5 || b[0] != watchFormat || watchChecksum(b[:len(b)-4], scope) != binary.LittleEndian.Uint32(b[len(b)-4:]) {
		return 0, nil, errCursor
	}
	b = b[1 : len(b)-4]
	next := func() uint64 {
		n, size := binary.Uvarint(b)
		if size <= 0 {
			err = errCursor
			return 0
		}
		b = b[size:]
		return n
	}
	number = next()
	count := next()
	if count == 0 || count > uint64(min(len(b), maxWatched)) {
		return 0, nil, errCursor
	}
	for i := range int(count) {
		p := progress{Partition: int(next()), At: partition.Position{Epoch: next(), LSN: next()}}
		if i > 0 && p.Partition <= read[i-1].Partition || p.Partition < 0 || p.At.Epoch == 0 {
			err = errCursor
		}
		read = append(read, p)
	}
	return number, read, err
}
