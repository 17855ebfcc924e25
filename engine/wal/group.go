package wal

import (
	"crypto/rand"
	"encoding/binary"
	"hash/crc32"
	"math"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// A group is a sequence of records that one write makes durable. On disk, the
// records follow this header:
//
//	magic (4) | segment (4) | sequence (8) | identity (8) | length of the records (4) | CRC32C (4)
//
// A group starts at the next multiple of 512 after the previous one. A write must never
// touch a sector of an acknowledged group. So on a disk with larger sectors, a filler
// record extends the group to the end of its sector. Readers need not know the disk.
//
// The segment number invalidates groups from an earlier use of the file, which had
// another number. The sequence numbers of all groups in the log are consecutive.
//
// The identity is a random number that is chosen when the log is created. Reused
// segments contain old data from clients. Without the identity, a client could
// write values that look like later groups.
const (
	groupMagic  = 0x31574b43 // "CKW1"
	groupHeader = 4 + 4 + 8 + 8 + 4 + 4
	// groupIdentity is the length of the header fields that seed the CRCs of the
	// records.
	groupIdentity = 4 + 4 + 8 + 8
)

// fillerPartition is the partition of filler records. A filler resets it to position
// {0, 0}, which changes nothing, because it has no other records.
const fillerPartition = math.MaxUint32

type group struct {
	segment *segment
	offset  int64
	seq     uint64
	seed    uint32
	// buf starts with the header. seal fills in its length and CRC. The records of
	// the batch start at records, after the heads.
	buf     []byte
	records int
	// headBytes is Log.headBytes after the group.
	headBytes int64
}

// reserve makes room for n bytes.
func (g *group) reserve(n int64) {
	n = durablefs.AlignTo(n, durablefs.LargeSector)
	if n > keptBufferBytes {
		if spare, ok := largeBuffers.Get().(*[]byte); ok {
			g.buf = *spare
		}
	}
	if int64(cap(g.buf)) < n {
		g.buf = durablefs.Buffer(max(n, 64<<10))
	}
}

// keptBufferBytes is the largest buffer that is kept for the next group.
const keptBufferBytes = 8 << 20

// largeBuffers has larger buffers until the garbage collector frees them. Large entries often follow
// each other, and all writes of the node wait while the system maps new memory for one.
var largeBuffers sync.Pool

// dropLargeBuffer gives up the memory of a group that had a large entry.
func (g *group) dropLargeBuffer() {
	if cap(g.buf) > keptBufferBytes {
		largeBuffers.Put(new(g.buf))
		g.buf = nil
	}
}

func (g *group) begin(identity uint64, s *segment, offset int64, seq uint64) {
	g.segment, g.offset, g.seq = s, offset, seq
	g.buf = binary.LittleEndian.AppendUint32(g.buf[:0], groupMagic)
	g.buf = binary.LittleEndian.AppendUint32(g.buf, s.seq)
	g.buf = binary.LittleEndian.AppendUint64(g.buf, seq)
	g.buf = binary.LittleEndian.AppendUint64(g.buf, identity)
	g.seed = crc32.Checksum(g.buf, castagnoli)
	g.buf = append(g.buf, zeros[:groupHeader-groupIdentity]...)
}

// end returns the offset where the next group starts.
func (g *group) end() int64 { return g.offset + int64(len(g.buf)) }

// seal completes the header and pads the group to a multiple of the sector size.
func (g *group) seal() {
	size := int64(len(g.buf))
	if gap := durablefs.AlignTo(size, g.segment.sector) - size; gap >= durablefs.Sector {
		g.buf = appendRecord(g.buf, g.seed, Record{Kind: KindReset, Partition: fillerPartition, Data: zeros[:gap-recordHeader]}, 0)
	}
	binary.LittleEndian.PutUint32(g.buf[groupIdentity:], uint32(len(g.buf)-groupHeader))
	binary.LittleEndian.PutUint32(g.buf[groupHeader-4:], crc32.Checksum(g.buf[:groupHeader-4], castagnoli))
	g.buf = append(g.buf, zeros[:durablefs.Align(int64(len(g.buf)))-int64(len(g.buf))]...)
}

// header is the decoded header of a group.
type header struct {
	segment  uint32
	seq      uint64
	identity uint64
	length   int64
	seed     uint32
}

// parseHeader returns the header at the start of b, if there is a valid one.
func parseHeader(b []byte) (header, bool) {
	if len(b) < groupHeader || binary.LittleEndian.Uint32(b) != groupMagic ||
		crc32.Checksum(b[:groupHeader-4], castagnoli) != binary.LittleEndian.Uint32(b[groupHeader-4:]) {
		return header{}, false
	}
	return header{
		segment:  binary.LittleEndian.Uint32(b[4:]),
		seq:      binary.LittleEndian.Uint64(b[8:]),
		identity: binary.LittleEndian.Uint64(b[16:]),
		length:   int64(binary.LittleEndian.Uint32(b[groupIdentity:])),
		seed:     crc32.Checksum(b[:groupIdentity], castagnoli),
	}, true
}

// newIdentity returns a random number other than 0.
func newIdentity() uint64 {
	var b [8]byte
	for {
		_, _ = rand.Read(b[:]) // never fails
		if id := binary.LittleEndian.Uint64(b[:]); id != 0 {
			return id
		}
	}
}
