package archive

import (
	"fmt"
	"regexp"
	"slices"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

const (
	oldKvctlWarning  = "this backup was made by the kvctl of release 0.1.0. If the cluster ran a later release, the backup lacks databases 1 to 15, and may contain partial transactions: make a new backup with this kvctl"
	unorderedWarning = "this backup was made by a kvctl before release 0.7.0. It contains no partial transactions, but may have a write without an earlier one to another key"
	dbWarning        = "the backup of a DB is not one moment: it has every write from before it began, and may have any of the later ones"
)

// MayLackDatabases reports whether the kvctl of release 0.1.0 has written some of the files.
func (m *Manifest) MayLackDatabases() bool {
	return m.Epoch == 0 || slices.ContainsFunc(m.Files, File.hasOnlyDatabase0)
}

// Gaps returns a warning about what a backup may have left out, or "".
func (m *Manifest) Gaps() string {
	switch {
	case m.DB:
		return dbWarning
	case m.MayLackDatabases():
		return oldKvctlWarning
	case m.Moment.IsZero() && !m.SplitTransactions:
		return unorderedWarning
	default:
		return ""
	}
}

// CheckWhole returns [bulk.ErrPartial] if a backup lacks corrupted keys, or was made without a cut.
func (m *Manifest) CheckWhole() error {
	if count := m.Damage().Count; count > 0 {
		return fmt.Errorf("%w: the backup omits data that was corrupted in its cluster (warnings: %d)", bulk.ErrPartial, count)
	}
	if m.SplitTransactions {
		return fmt.Errorf("%w: the backup was made with --split-transactions, and may contain partial transactions", bulk.ErrPartial)
	}
	return nil
}

// nameWithNanoseconds matches the names that release 0.1.0 gives to files.
var nameWithNanoseconds = regexp.MustCompile(`T\d{6}\.\d{9}` + regexp.QuoteMeta(fileEnding) + `$`)

// hasOnlyDatabase0 reports whether the file is from a kvctl that knows no databases. The manifest
// does not show that if a later kvctl has completed the backup.
func (f File) hasOnlyDatabase0() bool { return nameWithNanoseconds.MatchString(f.Name) }
