package replicated

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/internal/base/durable"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/replicated/internal/statediff"
)

// A snapshot file has the state of one partition after a log entry:
//
//	magic (4) | epoch (8) | LSN (8) | commands (8) | digest (8) | clock (8) | size of body (8) | CRC of body (4) | CRC of header (4) | body
//
// Numbers are little-endian. The body has the remembered answers, with their length
// before them, and then what StateMachine.Snapshot has written.
const (
	magic      = "CKS1"
	headerSize = 4 + 6*8 + 4 + 4
	// newSuffix is the end of the name of a snapshot that is being written.
	newSuffix = ".new"
	// pendingSuffix is that of a [pending] snapshot, and fetchedSuffix that of one that is being
	// received from another copy.
	pendingSuffix = ".pending"
	fetchedSuffix = ".fetched"
	// retiredSuffix is that of a snapshot that is written only to be sent.
	retiredSuffix = ".retired"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// header describes a snapshot.
type header struct {
	at partition.Position
	// sum has the number of executed commands and a digest of their answers.
	sum engine.Sum
	// clock is the time of the last command.
	clock uint64
	size  uint64
	crc   uint32
}

func (h header) encode() []byte {
	b := append(make([]byte, 0, headerSize), magic...)
	for _, n := range []uint64{h.at.Epoch, h.at.LSN, h.sum.Count, h.sum.Digest, h.clock, h.size} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	b = binary.LittleEndian.AppendUint32(b, h.crc)
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeHeader(b []byte) (h header, err error) {
	if len(b) != headerSize || crc32.Checksum(b[:headerSize-4], castagnoli) != binary.LittleEndian.Uint32(b[headerSize-4:]) {
		return h, fmt.Errorf("%w: the header of the snapshot", engine.ErrCorrupt)
	}
	if string(b[:4]) != magic {
		return h, fmt.Errorf("the snapshot has the format %q, and this version can only read %q: start the version that has written it", b[:4], magic)
	}
	for i, n := range []*uint64{&h.at.Epoch, &h.at.LSN, &h.sum.Count, &h.sum.Digest, &h.clock, &h.size} {
		*n = binary.LittleEndian.Uint64(b[4+8*i:])
	}
	h.crc = binary.LittleEndian.Uint32(b[headerSize-8:])
	return h, nil
}

func readHeader(f *os.File) (header, error) {
	b := make([]byte, headerSize)
	if _, err := f.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return header{}, err
	}
	return decodeHeader(b)
}

// checksum counts and sums the bytes that pass through it.
type checksum struct {
	size uint64
	crc  hash.Hash32
}

func newChecksum() *checksum { return &checksum{crc: crc32.New(castagnoli)} }

func (c *checksum) Write(p []byte) (int, error) {
	c.size += uint64(len(p))
	return c.crc.Write(p)
}

// write writes the state to a file, restores it from there, and compares the two. Only then does
// the file get its name. The error is a [lossError] if the application is at fault.
func (s *state[S]) write(name string) (h header, err error) {
	f, err := os.OpenFile(name+newSuffix, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return h, err
	}
	defer func() {
		if err != nil {
			_, _ = f.Close(), os.Remove(f.Name()) // the next snapshot truncates it
		}
	}()
	h = s.header
	sum := newChecksum()
	w := bufio.NewWriterSize(f, 64<<10)
	_, _ = w.Write(make([]byte, headerSize)) // Flush returns the error
	failed := writeBody(io.MultiWriter(w, sum), s.app, &s.known)
	if err = cmp.Or(w.Flush(), failed); err != nil {
		return h, err
	}
	h.size, h.crc = sum.size, sum.crc.Sum32()
	if _, err = f.WriteAt(h.encode(), 0); err != nil {
		return h, err
	}
	r, _, err := sections(f, h)
	if err != nil {
		return h, err
	}
	s.appBytes = int(r.Size())
	restored, err := s.restore(buffered(r))
	if err == nil {
		err = complete(s.app, restored)
	}
	if err != nil {
		return h, err
	}
	return h, install(f, name)
}

// install makes a file durable, closes it, and gives it its name.
func install(f *os.File, name string) error {
	if err := f.Sync(); err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return rename(f.Name(), name)
}

// rename durably gives a file another name.
func rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	return durable.OS.SyncDir(filepath.Dir(to))
}

// verifySnapshot reads a whole file and compares it with its checksums.
func verifySnapshot(f *os.File) (header, error) {
	h, err := readHeader(f)
	if err != nil {
		return h, err
	}
	sum := newChecksum()
	if _, err := io.Copy(sum, io.NewSectionReader(f, headerSize, 1<<62)); err != nil {
		return h, err
	}
	if sum.size != h.size || sum.crc.Sum32() != h.crc {
		return h, fmt.Errorf("%w: the snapshot %s has %d bytes with another checksum than it should", engine.ErrCorrupt, filepath.Base(f.Name()), sum.size)
	}
	return h, nil
}

func verifyFile(name string) (header, error) {
	f, err := os.Open(name)
	if err != nil {
		return header{}, err
	}
	defer func() { _ = f.Close() }() // it was only read
	return verifySnapshot(f)
}

const fixDropped = ", which the snapshot has: keep the name of that field, or let Restore move its data. " +
	"To delete the data, remove the field in a version that adds no other"

// read reads a snapshot file into a new state. Without a file, the state is empty.
func (p program[S]) read(name string) (*state[S], error) {
	f, err := os.Open(name)
	if errors.Is(err, os.ErrNotExist) {
		return p.empty(), nil
	} else if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // it was only read
	s := &state[S]{program: p}
	if s.header, err = verifySnapshot(f); err != nil {
		return nil, err
	}
	app, known, err := sections(f, s.header)
	if err != nil {
		return nil, err
	}
	var layout statediff.Layout
	if s.known, layout, err = readAnswers(known); err != nil {
		return nil, err
	}
	s.appBytes = int(app.Size())
	if s.app, err = p.restore(buffered(app)); err != nil {
		return nil, err
	}
	if field := layout.Dropped(s.app); field != "" && !p.lenient {
		return nil, &lossError{reason: "StateMachine.Restore drops the data of " + field + fixDropped, dropped: true}
	}
	return s, nil
}

// sections returns readers of what StateMachine.Snapshot has written, and of the answers.
func sections(f *os.File, h header) (app, known *io.SectionReader, err error) {
	b := make([]byte, min(binary.MaxVarintLen64, h.size))
	if _, err := f.ReadAt(b, headerSize); err != nil {
		return nil, nil, err
	}
	size, n := binary.Uvarint(b)
	if n <= 0 || size > h.size-uint64(n) {
		return nil, nil, fmt.Errorf("%w: the length of the answers in the snapshot", engine.ErrCorrupt)
	}
	answers, rest := headerSize+int64(n), int64(h.size-size)-int64(n)
	return io.NewSectionReader(f, answers+int64(size), rest), io.NewSectionReader(f, answers, int64(size)), nil
}

func buffered(r *io.SectionReader) io.Reader {
	return bufio.NewReaderSize(r, int(min(r.Size(), 64<<10)))
}

// writeBody writes the body of a snapshot.
func writeBody(w io.Writer, state StateMachine, known *answers) error {
	var section bytes.Buffer
	if err := known.write(&section, statediff.LayoutOf(state)); err != nil {
		return err
	}
	if _, err := w.Write(binary.AppendUvarint(nil, uint64(section.Len()))); err != nil {
		return err
	}
	if _, err := w.Write(section.Bytes()); err != nil {
		return err
	}
	return snapshot(state, w)
}
