package ledger

import (
	"errors"
	"os"
	"path/filepath"

	"github.com/skshohagmiah/clusterkit/db/internal/journal"
)

const fileName = "clusterkit-ledger.log"

// entry is one record of the file. Exactly one field is set.
type entry struct {
	Header *header
	Change *change
	// Closed marks the last entry of a process that has stopped cleanly.
	Closed bool
	Seals  *seals
}

// header is the first entry.
type header struct {
	Process      Process
	SettledIfNew bool
}

// Fields implements [journal.Record].
func (e *entry) Fields(codec *journal.Codec) {
	journal.Optional(&e.Header, codec, (*header).fields)
	journal.Optional(&e.Change, codec, (*change).fields)
	// Release 0.6.0 ends the entry after these flags, and ignores further ones and what follows.
	hasSeals := e.Seals != nil
	codec.Bools(&e.Closed, &hasSeals)
	if hasSeals {
		journal.Optional(&e.Seals, codec, (*seals).fields)
	}
}

func (s *seals) fields(codec *journal.Codec) {
	journal.Bytes(&s.Placed, codec)
	journal.List(&s.Awaited, codec, (*awaitedSeal).fields)
}

func (a *awaitedSeal) fields(codec *journal.Codec) {
	journal.Bytes(&a.Partition, codec)
	journal.Bytes(&a.Seal, codec)
}

func (h *header) fields(codec *journal.Codec) {
	journal.Bytes(&h.Process.Store, codec)
	codec.Uint(&h.Process.Start)
	journal.Bytes(&h.Process.Boot, codec)
	journal.Bytes(&h.Process.Seal, codec)
	codec.Bools(&h.SettledIfNew)
}

func (c *change) fields(codec *journal.Codec) {
	journal.Bytes(&c.Partition, codec)
	codec.Versions(&c.Reached, &c.Confirmed, &c.DeletionsSince, &c.LogSince, &c.LogDropped)
	codec.Bools(&c.Settled, &c.Partial, &c.Suspect, &c.Deletes, &c.Stale, &c.Anchored, &c.Reset, &c.Unsealed, &c.Checked, &c.Older, &c.Unproven)
	journal.List(&c.Forget, codec, journal.Bytes)
	journal.List(&c.Add, codec, (*witness).fields)
	journal.List(&c.Gaps, codec, (*Gap).fields)
	journal.List(&c.Deletions, codec, (*deletion).fields)
	journal.List(&c.Rewrites, codec, (*Rewrite).fields)
	journal.List(&c.Logged, codec, (*LoggedKey).fields)
}

func (e *LoggedKey) fields(codec *journal.Codec) {
	journal.Bytes(&e.Key, codec)
	codec.Versions(&e.Version)
}

func (r *Rewrite) fields(codec *journal.Codec) {
	journal.Bytes(&r.Key, codec)
	codec.Versions(&r.From, &r.To)
}

func (w *witness) fields(codec *journal.Codec) {
	journal.Bytes(&w.Key, codec)
	codec.Versions(&w.Version)
	codec.Bools(&w.Deleted)
}

func (g *Gap) fields(codec *journal.Codec) {
	codec.Versions(&g.After)
	codec.Uint(&g.Epoch)
	codec.Bools(&g.Unverified, &g.Unsealed)
}

func (d *deletion) fields(codec *journal.Codec) {
	codec.Uint(&d.KeyHash)
	codec.Versions(&d.Version)
}

// contents is what a journal has, up to its first invalid entry.
type contents struct {
	header
	seals   seals
	changes []change
	// torn is set if there is an invalid entry.
	closed, torn bool
}

func readJournal(dataDir string) (found contents, err error) {
	entries, torn, err := journal.Read(filepath.Join(dataDir, fileName), (*entry).Fields)
	if err != nil {
		return found, err
	}
	found.torn = torn
	for _, decoded := range entries {
		switch {
		case decoded.Header != nil:
			found.header = *decoded.Header
			found.seals.Placed = found.Process.Seal // a journal of release 0.6.0 has no other
		case decoded.Seals != nil:
			found.seals = *decoded.Seals
		case decoded.Change != nil:
			found.changes = append(found.changes, *decoded.Change)
		default:
			found.closed = decoded.Closed
		}
	}
	return found, nil
}

// Remove deletes the ledger of a stopped node, which then trusts its storage at the next start.
func Remove(dataDir string) error { return os.RemoveAll(filepath.Join(dataDir, fileName)) }

// journalFile is the file of a ledger. The ledger's lock is held for all methods except Sync.
type journalFile struct {
	journal.File
	header header
}

func newJournalFile(dataDir string, first header) *journalFile {
	return &journalFile{File: journal.File{Path: filepath.Join(dataDir, fileName)}, header: first}
}

// rewrite replaces the file with its header, the seals and the changes.
func (j *journalFile) rewrite(current seals, changes []change) error {
	entries := []journal.Record{&entry{Header: &j.header}, &entry{Seals: &current}}
	for _, c := range changes {
		entries = append(entries, &entry{Change: &c})
	}
	return j.Rewrite(entries)
}

// close marks the file as complete, if it is.
func (j *journalFile) close() error {
	if j.IsBroken() { // the failed write has reported its error
		_ = j.Close()
		return nil
	}
	return errors.Join(j.Append(&entry{Closed: true}), j.Sync(), j.Close())
}
