package guard

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/pb"
	"github.com/dgraph-io/badger/v4/table"
	"github.com/dgraph-io/badger/v4/y"
	"google.golang.org/protobuf/proto"
)

const putBack = "put the file back, or remove the whole data directory so that the node copies its data from the others"

// Prepare makes the directory safe for Badger to open. Every open must follow a call of it. It
// returns an error if Badger would lose data, and keeps Badger from replaying stale memtables.
func (g *Guard) Prepare() error {
	newest, err := g.checkManifest()
	if err != nil {
		return err
	}
	return g.setStaleMemtablesAside(newest)
}

// checkManifest compares Badger's list of tables with the files, and returns the newest version
// in them. It returns an error if a table is missing or cut off, or if the list is missing or
// lacks its end: Badger would then delete tables.
//
// One case is repaired. If Badger cannot sync the list, it deletes the tables that it has
// just added to it, and writes them again under other numbers. With the flag file present,
// checkManifest removes missing tables from the list. The caller verifies its data anyway.
func (g *Guard) checkManifest() (newest uint64, err error) {
	files, err := os.ReadDir(g.dir)
	if err != nil {
		return 0, err
	}
	path := filepath.Join(g.dir, badger.ManifestFilename)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		if slices.ContainsFunc(files, func(f fs.DirEntry) bool { return filepath.Ext(f.Name()) == ".sst" }) {
			return 0, fmt.Errorf("%s is missing: %s", path, putBack)
		}
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	manifest, end, err := badger.ReplayManifestFile(file, 0, badger.Options{})
	if err != nil {
		return 0, fmt.Errorf("%s cannot be read: %w; if that persists, %s", path, err, putBack)
	}
	var changes pb.ManifestChangeSet
	for id := range manifest.Tables {
		name := table.NewFilename(id, g.dir)
		info, err := os.Stat(name)
		switch {
		case err == nil && info.Size() > 0:
			t, err := openTable(name)
			if err != nil {
				return 0, fmt.Errorf("%w; if that persists, %s", err, putBack)
			}
			newest = max(newest, t.MaxVersion())
			_ = t.Close(-1) // it was only read
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return 0, err
		case !g.flag.has(uncheckedCompaction):
			return 0, fmt.Errorf("%s is missing or empty: %s", name, putBack)
		default:
			g.log.Warn("the manifest lists a table that does not exist; verifying all keys", "table", name)
			changes.Changes = append(changes.Changes, &pb.ManifestChange{Id: id, Op: pb.ManifestChange_DELETE})
		}
	}
	if err := g.checkUnlisted(files, manifest, newest); err != nil {
		return 0, err
	}
	if len(changes.Changes) == 0 {
		return newest, nil
	}
	return newest, appendChanges(file, end, &changes)
}

// appendChanges writes a record at the end of the manifest: length (4) | CRC32C (4) | changes.
func appendChanges(manifest *os.File, end int64, changes *pb.ManifestChangeSet) error {
	body, err := proto.Marshal(changes)
	if err != nil {
		return err
	}
	record := binary.BigEndian.AppendUint32(nil, uint32(len(body)))
	record = binary.BigEndian.AppendUint32(record, crc32.Checksum(body, y.CastagnoliCrcTable))
	if err := manifest.Truncate(end); err != nil {
		return err
	}
	if _, err := manifest.WriteAt(append(record, body...), end); err != nil {
		return err
	}
	return manifest.Sync()
}
