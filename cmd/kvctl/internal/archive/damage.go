package archive

import (
	"fmt"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// maxNotes limits the notes in a manifest. kvctl prints all of them while it makes the backup.
const maxNotes = 10_000

// Damage describes the data that the cluster could not give to a file, because they were damaged.
type Damage struct {
	// Notes name the keys, and say what each lacks. Count includes those that did not fit.
	Notes []string `json:"notes,omitempty"`
	Count int      `json:"count"`
}

// add counts a note, and keeps it if there are fewer than limit.
func (d *Damage) add(note string, limit int) {
	d.Count++
	if len(d.Notes) < limit {
		d.Notes = append(d.Notes, note)
	}
}

// withoutNotes returns the records that have data. It warns of the notes, and adds these to
// damage instead.
func (r *run) withoutNotes(records bulk.Records, damage *Damage) bulk.Records {
	room := maxNotes - len(r.manifest.Damage().Notes)
	return func(yield func(bulk.Record, error) bool) {
		for record, err := range records {
			note := record.Note()
			if note == "" {
				if !yield(record, err) {
					return
				}
				continue
			}
			r.Warn(note)
			damage.add(note, room)
		}
	}
}

// Damage returns that of all files.
func (m *Manifest) Damage() (all Damage) {
	for _, f := range m.Files {
		all.Notes = append(all.Notes, f.Damage.Notes...)
		all.Count += f.Damage.Count
	}
	return all
}

// Lines returns the notes, and a last line for those that did not fit.
func (d Damage) Lines() []string {
	if more := d.Count - len(d.Notes); more > 0 {
		return append(slices.Clone(d.Notes), fmt.Sprintf("%d more keys were corrupted", more))
	}
	return d.Notes
}

// Err returns nil if the backup lacks nothing. Otherwise the error wraps [bulk.ErrDamagedKeys].
func (d Damage) Err() error {
	if d.Count == 0 {
		return nil
	}
	return fmt.Errorf("%w (warnings: %d): the backup omits the corrupted data, and can restore everything else: %s",
		bulk.ErrDamagedKeys, d.Count, bulk.DamageAdvice)
}
