package storage

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/storage/valuelog"
)

// recordFaults change the start of a record: its checksum, two lengths of four bytes, and its key.
var recordFaults = map[string]func(record []byte){
	"checksum":              func(record []byte) { record[0] ^= 1 },
	"length past the end":   func(record []byte) { record[11] ^= 0x40 },
	"length within a value": func(record []byte) { record[8] ^= 0x10 },
	"zeros":                 func(record []byte) { clear(record[:512]) },
}

// corruptRecord changes the first record of a partition in the first file.
func (w *bulkWorld) corruptRecord(partition uint32, fault func([]byte)) {
	var offsets []uint32
	must(w.t, w.values.Records(1, func(key []byte, at valuelog.Location) error {
		if (movedValue{key: key}).generation().Partition == partition {
			offsets = append(offsets, at.Offset)
		}
		return nil
	}))
	names, _ := filepath.Glob(filepath.Join(w.options.Dir, "*", "00000001.values"))
	content, err := os.ReadFile(names[0])
	must(w.t, err)
	fault(content[slices.Min(offsets):])
	must(w.t, os.WriteFile(names[0], content, 0o600))
}

func TestCorruptRecordsDoNotHideSpace(t *testing.T) {
	for name, fault := range recordFaults {
		t.Run(name+" in the dropped partition", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := mixedWorld(t, cached, 10)
				before := w.valueFileBytes()
				w.corruptRecord(1, fault)
				w.drop(1)
				w.settle()
				w.wantReclaimed(before, before/4)
			})
		})
		t.Run(name+" in another partition", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := mixedWorld(t, cached, 10)
				before := w.valueFileBytes()
				w.corruptRecord(2, fault)
				w.drop(1)
				w.settle()
				wantDamaged(t, w.Store, 2)
				if pending := w.Garbage().Bytes; pending < before/5 {
					t.Errorf("the status has %d of %d bytes to reclaim", pending, before)
				}
				w.drop(2) // as the repair does
				w.settle()
				w.wantReclaimed(before, before/2)
			})
		})
	}
}
