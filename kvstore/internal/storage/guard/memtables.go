package guard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/y"

	"github.com/skshohagmiah/clusterkit/internal/durablefs"
)

// A memtable is stale if Badger has flushed it to a table, and its file still exists. An iterator
// keeps the file until it is closed, and a power loss or an I/O error can undo its removal.
//
// Badger replays every such file into level zero when it opens. The old entries then lie above newer
// tombstones. A compaction of the lower levels drops those, and the deleted keys return.

const (
	memtableExt = ".mem"
	// staleExt marks the file of a stale memtable. Badger ignores it.
	staleExt = ".stale"
)

// The file of a memtable has a header, and then entries in the order of their commits:
//
//	flags (2) | key length, value length, expiry (varints) | key | version (8) | value | CRC32C (4)
const (
	fileHeaderBytes = 20
	flagBytes       = 2
	maxEntryHeader  = flagBytes + 3*binary.MaxVarintLen64
	versionBytes    = 8
)

// setStaleMemtablesAside renames the files of stale memtables. newestListed is the newest version in
// the tables of the manifest.
//
// Versions grow with each commit, and Badger flushes whole memtables, in order. So a memtable is stale
// if a table has its first version or a later one. The converse holds if the owner never deletes
// a key without setting one, because no compaction then drops the newest version.
func (g *Guard) setStaleMemtablesAside(newestListed uint64) error {
	memtables, err := g.filesWithExt(memtableExt)
	if err != nil {
		return err
	}
	for _, name := range memtables {
		version, err := firstVersion(name)
		if err != nil {
			return err
		}
		if version == 0 || version > newestListed {
			continue
		}
		// The last process may have ended before it synced the manifest's record of the table.
		if err := g.syncManifest(); err != nil {
			return err
		}
		// Badger reuses the numbers of its files, so the version names this one.
		if err := os.Rename(name, filepath.Join(g.dir, fmt.Sprint(version, staleExt))); err != nil {
			return err
		}
		if err := durablefs.OS.SyncDir(g.dir); err != nil {
			return err
		}
		g.log.Info("skipped a memtable that is already in a table", "file", name)
	}
	return nil
}

// RemoveStaleMemtables deletes the files that [Guard.Prepare] has set aside. Call it after all keys
// have been verified: if a table is corrupt, such a file may have the last copy of its keys.
func (g *Guard) RemoveStaleMemtables() error {
	stale, err := g.filesWithExt(staleExt)
	for _, name := range stale {
		err = errors.Join(err, os.Remove(name))
	}
	return err
}

func (g *Guard) filesWithExt(ext string) (names []string, err error) {
	files, err := os.ReadDir(g.dir)
	for _, f := range files {
		if filepath.Ext(f.Name()) == ext {
			names = append(names, filepath.Join(g.dir, f.Name()))
		}
	}
	return names, err
}

// syncManifest makes the manifest durable, and the names of the tables.
func (g *Guard) syncManifest() error {
	file, err := os.OpenFile(filepath.Join(g.dir, badger.ManifestFilename), os.O_RDWR, 0)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close(), durablefs.OS.SyncDir(g.dir))
}

// firstVersion returns the version of the first entry in the file of a memtable. It returns 0 if that
// entry is missing or torn. Badger then replays nothing from the file.
func firstVersion(name string) (version uint64, err error) {
	file, err := os.Open(name)
	if err != nil {
		return 0, err
	}
	defer func() { _ = file.Close() }() // it was only read
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	header := make([]byte, maxEntryHeader)
	if _, err := file.ReadAt(header, fileHeaderBytes); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	keyEnd, valueEnd, ok := parseEntryHeader(header)
	if !ok || fileHeaderBytes+valueEnd+crc32.Size > info.Size() {
		return 0, nil
	}
	entry := make([]byte, valueEnd+crc32.Size)
	if _, err := file.ReadAt(entry, fileHeaderBytes); err != nil {
		return 0, err
	}
	if crc32.Checksum(entry[:valueEnd], y.CastagnoliCrcTable) != binary.BigEndian.Uint32(entry[valueEnd:]) {
		return 0, nil
	}
	return y.ParseTs(entry[:keyEnd]), nil
}

// parseEntryHeader returns where the key, with its version, and the value end within an entry.
func parseEntryHeader(header []byte) (keyEnd, valueEnd int64, ok bool) {
	var fields [3]uint64
	end := flagBytes
	for i := range fields {
		field, size := binary.Uvarint(header[end:])
		if size <= 0 {
			return 0, 0, false
		}
		fields[i] = field
		end += size
	}
	// Badger reads the lengths as 32 bits.
	keyBytes, valueBytes := uint32(fields[0]), uint32(fields[1])
	keyEnd = int64(end) + int64(keyBytes)
	return keyEnd, keyEnd + int64(valueBytes), keyBytes > versionBytes
}
