package quarantine

import (
	"bytes"
	"errors"
	"os"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// listed returns a quarantine with one replica that has no file yet.
func listed(t *testing.T) (*Dir, Replica) {
	t.Helper()
	d, err := Open(t.TempDir())
	must(t, err)
	d.Add(Replica{Partition: 3, Loss: Certain, Last: partition.Position{Epoch: 2, LSN: 9}})
	return d, d.List()[0]
}

func fill(w *Writer) error {
	return errors.Join(w.Entry(partition.Entry{Epoch: 2, LSN: 9, Data: []byte("entry")}), w.Chunk([]byte("chunk")))
}

// reopenAndRead returns the data of the only replica, which must still be listed.
func reopenAndRead(t *testing.T, path string) (data []string, _ error) {
	t.Helper()
	d, err := Open(path)
	must(t, err)
	replicas := d.List()
	if len(replicas) != 1 || replicas[0].Partition != 3 || len(d.Warnings("")) == 0 {
		t.Fatalf("the quarantine has %+v", replicas)
	}
	for record, err := range d.Records(replicas[0], 0) {
		if err != nil {
			return nil, err
		}
		if record.Kind == Gap {
			record.Data = []byte("gap")
		}
		data = append(data, string(record.Data))
	}
	return data, nil
}

func TestACorruptFileStaysListedAndNeverReadsAsComplete(t *testing.T) {
	d, replica := listed(t)
	must(t, d.Save(replica, fill))
	if data, err := reopenAndRead(t, d.path); err != nil || !slices.Equal(data, []string{"entry", "chunk"}) {
		t.Fatalf("the intact file has %q, %v", data, err)
	}
	intact, err := os.ReadFile(d.file(replica.ID))
	must(t, err)
	must(t, os.WriteFile(d.file(replica.ID), bytes.Replace(intact, []byte("entry"), []byte("Entry"), 1), 0o600))
	if data, err := reopenAndRead(t, d.path); err != nil || !slices.Equal(data, []string{"gap", "chunk"}) {
		t.Errorf("with a corrupt entry, the file has %q, %v", data, err)
	}
	for i := range intact {
		flipped := bytes.Clone(intact)
		flipped[i] ^= 0x10
		for how, content := range map[string][]byte{"flipped": flipped, "truncated": intact[:i]} {
			must(t, os.WriteFile(d.file(replica.ID), content, 0o600))
			if data, err := reopenAndRead(t, d.path); err != nil || !slices.Contains(data, "gap") {
				t.Errorf("%s at byte %d, the file reads as %q", how, i, data)
			}
		}
	}
}

func TestADismissalDuringSaveLeavesNoFile(t *testing.T) {
	d, replica := listed(t)
	must(t, d.Save(replica, func(*Writer) error { return d.Dismiss(replica.ID) }))
	if files, err := os.ReadDir(d.path); err != nil || len(files)+len(d.List()) > 0 {
		t.Errorf("the quarantine has %v and %v, %v", files, d.List(), err)
	}
}

func TestDeletingTheFileDismissesAReplica(t *testing.T) {
	d, replica := listed(t)
	d.ForgetDeleted()
	if d.Count(Certain) != 1 {
		t.Fatal("a replica that waits for its file was forgotten")
	}
	must(t, d.Save(replica, fill))
	must(t, os.Remove(d.file(replica.ID)))
	d.ForgetDeleted()
	if warnings := d.Warnings(""); len(warnings) > 0 {
		t.Errorf("the warnings are %q", warnings)
	}
}
