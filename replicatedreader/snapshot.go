package replicatedreader

import (
	"bufio"
	"encoding/binary"
	"encoding/gob"
	"fmt"
	"hash/crc32"
	"io"
	"os"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

// snapshot is a verified file with the state of a partition after a log entry:
//
//	header | length of the records (varint) | idempotency records (gob) | what the application has written
type snapshot struct {
	file string
	at   partition.Position
	// clock is the time of the last command, in milliseconds.
	clock uint64
}

// header is the start of a snapshot, in little-endian. The checksums are CRC-32C.
type header struct {
	Magic [4]byte
	At    partition.Position
	// The number of commands, and the digest of their answers.
	_, _     uint64
	Clock    uint64
	BodySize uint64
	BodyCRC  uint32
	// CRC covers the fields before it.
	CRC uint32
}

const magic = "CKS1"

var (
	headerSize = binary.Size(header{})
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
)

// request identifies a call of UpdateOnce.
type request struct{ Key, ID string }

// idempotencyRecords lists the recent requests. Its field names are part of the format.
type idempotencyRecords struct {
	Order []struct {
		Request request
		// Until is when the record expires, on the clock of the commands.
		Until uint64
	}
}

// verifySnapshot reads a whole file, and compares it with its checksums.
func verifySnapshot(name string) (snapshot, error) {
	f, err := os.Open(name)
	if err != nil {
		return snapshot{}, err
	}
	defer func() { _ = f.Close() }() // it was only read
	var h header
	start := make([]byte, headerSize)
	if _, err := io.ReadFull(f, start); err != nil {
		return snapshot{}, fmt.Errorf("%s is corrupt: %w", name, err)
	}
	if _, err := binary.Decode(start, binary.LittleEndian, &h); err != nil {
		return snapshot{}, err
	}
	headerSum := crc32.Checksum(start[:headerSize-crc32.Size], castagnoli)
	bodySum := crc32.New(castagnoli)
	size, err := io.Copy(bodySum, f)
	if err != nil {
		return snapshot{}, err
	}
	if string(h.Magic[:]) != magic || h.CRC != headerSum || h.BodySize != uint64(size) || h.BodyCRC != bodySum.Sum32() {
		return snapshot{}, fmt.Errorf("%s is corrupt: it does not match its checksums", name)
	}
	return snapshot{file: name, at: h.At, clock: h.Clock}, nil
}

// restore reads the snapshot into an empty state machine.
func (s snapshot) restore(state StateMachine) (records idempotencyRecords, err error) {
	f, err := os.Open(s.file)
	if err != nil {
		return records, err
	}
	defer func() { _ = f.Close() }() // it was only read
	body := bufio.NewReader(f)
	if _, err := body.Discard(headerSize); err != nil {
		return records, err
	}
	size, err := binary.ReadUvarint(body)
	if err != nil {
		return records, err
	}
	// The section is one gob value, so the decoder consumes all of it.
	if err := gob.NewDecoder(io.LimitReader(body, int64(size))).Decode(&records); err != nil {
		return records, err
	}
	return records, state.Restore(body)
}
