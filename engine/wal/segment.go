package wal

import (
	"fmt"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

const segmentSuffix = ".wal"

// segment is one file of the log. Only readers and partitions change once it has a
// group.
type segment struct {
	seq  uint32
	name string
	file durablefs.File
	size int64
	// sector is the unit of writes. Segments that Open has found get no writes, and have none.
	sector int64
	// partitions are the partitions that have entries in the segment, or had some.
	partitions map[uint32]struct{}
	// readers is the number of reads in progress. The segment is not retired before
	// they end.
	readers int
}

func segmentName(dir string, seq uint32) string {
	return filepath.Join(dir, fmt.Sprintf("%08x%s", seq, segmentSuffix))
}

// segmentSeq returns the number in a file name from segmentName, without the
// directory.
func segmentSeq(name string) (uint32, bool) {
	hex, ok := strings.CutSuffix(name, segmentSuffix)
	if !ok || len(hex) != 8 {
		return 0, false
	}
	seq, err := strconv.ParseUint(hex, 16, 32)
	return uint32(seq), err == nil && seq > 0
}

// fillStep is the number of zeros that fill writes at once. It is small, so that the
// writes of groups are not delayed for long.
const fillStep = 1 << 20

var zeros = durablefs.Buffer(fillStep)[:fillStep]

// fill extends the file to size with zeros and makes them durable.
func (s *segment) fill(size int64) error {
	// A reused file may end within a sector. The rest of that sector reads as zeros.
	s.size = durablefs.AlignTo(s.size, s.sector)
	for s.size < size {
		n := min(size-s.size, fillStep)
		if err := s.file.WriteDirect(zeros[:n], s.size); err != nil {
			return err
		}
		s.size += n
	}
	return s.file.Sync()
}
