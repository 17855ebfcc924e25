package protocol0

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/wal"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// A segment of the log is a sequence of groups, each padded to whole sectors:
//
//	group:  identity (24) | length of the records (4) | CRC32C (4) | records
//	record: CRC32C (4) | kind and position (29) | length of the data (4) | data
//
// Protocol 1 adds the commit LSN (8) before the length of the data. 0 means unknown.
const (
	groupIdentity   = 24
	groupHeader     = groupIdentity + 4 + 4
	oldRecordHeader = 4 + 29 + 4
	newRecordHeader = oldRecordHeader + 8
)

var (
	castagnoli = crc32.MakeTable(crc32.Castagnoli)
	le         = binary.LittleEndian
)

// walGroup is the records that one write made durable, which package wal calls a group. All its
// checksums are right.
type walGroup struct {
	identity []byte
	records  [][]byte
}

// checksum returns the CRC that a record of the group must begin with.
func (g walGroup) checksum(record []byte) uint32 {
	return crc32.Update(crc32.Checksum(g.identity, castagnoli), castagnoli, record[4:])
}

// cutGroup splits off the group at the start of b, if its records have headers of this size.
func cutGroup(b []byte, recordHeader int) (g walGroup, rest []byte, ok bool) {
	if len(b) < groupHeader || crc32.Checksum(b[:groupHeader-4], castagnoli) != le.Uint32(b[groupHeader-4:]) {
		return g, nil, false
	}
	end := groupHeader + int64(le.Uint32(b[groupIdentity:]))
	if end > int64(len(b)) {
		return g, nil, false
	}
	g.identity = b[:groupIdentity]
	for records := b[groupHeader:end]; len(records) > 0; {
		if len(records) < recordHeader {
			return g, nil, false
		}
		size := int64(recordHeader) + int64(le.Uint32(records[recordHeader-4:]))
		if size > int64(len(records)) || g.checksum(records[:size]) != le.Uint32(records) {
			return g, nil, false
		}
		g.records, records = append(g.records, records[:size]), records[size:]
	}
	return g, b[min(durablefs.Align(end), int64(len(b))):], true
}

// appendConverted appends an old group in the format of protocol 1.
func (g walGroup) appendConverted(dst []byte) []byte {
	start := len(dst)
	dst = append(append(dst, g.identity...), make([]byte, groupHeader-groupIdentity)...)
	for _, r := range g.records {
		at := len(dst)
		dst = append(le.AppendUint64(append(dst, r[:oldRecordHeader-4]...), 0), r[oldRecordHeader-4:]...)
		le.PutUint32(dst[at:], g.checksum(dst[at:]))
	}
	written := dst[start:]
	le.PutUint32(written[groupIdentity:], uint32(len(written)-groupHeader))
	le.PutUint32(written[groupHeader-4:], crc32.Checksum(written[:groupHeader-4], castagnoli))
	return append(dst, make([]byte, durablefs.Align(int64(len(dst)))-int64(len(dst)))...)
}

// convertSegment converts the intact groups at the start of a segment, and keeps the bytes after
// them. So the log's own recovery decides whether these are an interrupted write or damage.
func convertSegment(old []byte) []byte {
	converted := make([]byte, 0, len(old)+len(old)/4)
	for {
		g, rest, ok := cutGroup(old, oldRecordHeader)
		if !ok {
			return append(converted, old...)
		}
		converted, old = g.appendConverted(converted), rest
	}
}

// segments returns the names of the segments in dir, which may be missing.
func segments(dir string) ([]string, error) {
	names, err := durablefs.OS.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return names, err
}

// recordHeaderOf returns the size of the record headers in a log, or 0 if it has no intact record.
func recordHeaderOf(dir string) (int, error) {
	names, err := segments(dir)
	for _, name := range names {
		b, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return 0, err
		}
		for at := 0; at < len(b); at += durablefs.Sector {
			for _, size := range []int{newRecordHeader, oldRecordHeader} {
				if g, _, ok := cutGroup(b[at:], size); ok && len(g.records) > 0 {
					return size, nil
				}
			}
		}
	}
	return 0, err
}

// checkReadable refuses a log that was written to and has no intact record. It would be converted
// to an empty one. A log that was never written to has at most its first segment.
func checkReadable(dir string, names []string) error {
	header, err := recordHeaderOf(dir)
	if err != nil {
		return err
	}
	if header == 0 && slices.ContainsFunc(names, func(name string) bool { return name != firstSegment }) {
		return fmt.Errorf("%s is damaged (it has no intact record): restore the data directory, or join again with an empty one", dir)
	}
	return nil
}

const firstSegment = "00000001.wal"

// convertLog writes the new log, and checks that it opens.
func (c Conversion) convertLog(ctx context.Context) error {
	from, to := c.live(logDir), c.staged(logDir)
	names, err := segments(from)
	if err = cmp.Or(err, c.FS.MkdirAll(to)); err != nil {
		return err
	}
	if err := checkReadable(from, names); err != nil {
		return err
	}
	for _, name := range names {
		old, err := os.ReadFile(filepath.Join(from, name))
		if err = cmp.Or(err, ctx.Err(), c.checkSpace()); err != nil {
			return err
		}
		f, err := c.FS.Open(filepath.Join(to, name), true)
		if err != nil {
			return err
		}
		_, err = f.WriteAt(convertSegment(old), 0)
		if err = cmp.Or(err, f.Sync(), f.Close()); err != nil {
			return err
		}
	}
	log, _, err := wal.Open(wal.Options{Dir: to, FS: c.FS, Logger: c.Logger})
	if damage, ok := errors.AsType[*wal.CorruptError](err); ok {
		return fmt.Errorf("%s is damaged (%s): restore the data directory, or join again with an empty one", filepath.Join(from, filepath.Base(damage.File)), damage.Reason)
	} else if err != nil {
		return err
	}
	c.Logger.Info("converted the log", "segments", len(names))
	return log.Close()
}
