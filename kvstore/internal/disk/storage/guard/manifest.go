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

// CheckManifest compares Badger's list of tables with the files, before Badger opens. It
// returns an error if a table is missing or cut off, or if the list is missing or lacks its
// end: Badger would then delete tables.
//
// One case is repaired. If Badger cannot sync the list, it deletes the tables that it has
// just added to it, and writes them again under other numbers. With the flag file present,
// CheckManifest removes missing tables from the list. The caller verifies its data anyway.
func (g *Guard) CheckManifest() (err error) {
	files, err := os.ReadDir(g.dir)
	if err != nil {
		return err
	}
	path := filepath.Join(g.dir, badger.ManifestFilename)
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	if errors.Is(err, fs.ErrNotExist) {
		if slices.ContainsFunc(files, func(f fs.DirEntry) bool { return filepath.Ext(f.Name()) == ".sst" }) {
			return fmt.Errorf("%s is missing: %s", path, putBack)
		}
		return nil
	}
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	manifest, end, err := badger.ReplayManifestFile(file, 0, badger.Options{})
	if err != nil {
		return fmt.Errorf("%s cannot be read: %w; if that persists, %s", path, err, putBack)
	}
	var changes pb.ManifestChangeSet
	var newest uint64
	for id := range manifest.Tables {
		name := table.NewFilename(id, g.dir)
		info, err := os.Stat(name)
		switch {
		case err == nil && info.Size() > 0:
			t, err := openTable(name)
			if err != nil {
				return fmt.Errorf("%w; if that persists, %s", err, putBack)
			}
			newest = max(newest, t.MaxVersion())
			_ = t.Close(-1) // it was only read
		case err != nil && !errors.Is(err, fs.ErrNotExist):
			return err
		case !g.flag.has(uncheckedCompaction):
			return fmt.Errorf("%s is missing or empty: %s", name, putBack)
		default:
			g.log.Warn("the manifest lists a table that does not exist; verifying all keys", "table", name)
			changes.Changes = append(changes.Changes, &pb.ManifestChange{Id: id, Op: pb.ManifestChange_DELETE})
		}
	}
	if err := g.checkUnlisted(files, manifest, newest); err != nil {
		return err
	}
	if len(changes.Changes) == 0 {
		return nil
	}
	return appendChanges(file, end, &changes)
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
