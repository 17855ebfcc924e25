// Package archive copies all keys of a cluster into files, on a disk or in S3, and back into any empty
// cluster.
//
// A full backup has one file for each partition, and a [Manifest]. All files have the keys of the same
// moment. A [Continuous] backup adds the later changes, and [Keep] writes it. A file is compressed with zstd.
// Each line is a JSON object with a key, its value, the time when it expires, if any, and its
// database, unless that is 0. Keys and values that are not text are in base64, as in the HTTP API.
// A collection has its elements in place of a value, in one line or in several.
package archive

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	// format is the version of the format, unless a key or a user names a database. Then it is
	// formatWithDatabases, which releases refuse, because they would merge the databases.
	format, formatWithDatabases = 1, 2
	// formatWithCollections replaces both if a key is a collection, which releases would take for an empty string.
	formatWithCollections = 3
	// formatWithDamage replaces all three if the backup lacks damaged keys, which releases would not report.
	formatWithDamage = 4
	// formatWithLargeValues replaces all four if a file has [File.LargeValues]. Releases would begin to restore
	// the backup, and fail at the first such value.
	formatWithLargeValues = 5
	// formatContinuous is for all continuous backups, and for no other.
	formatContinuous = 6
	manifestName     = "manifest.json"
	// maxManifestBytes is enough for the files of many days of changes.
	maxManifestBytes = 64 << 20
	// MinRate is the minimum of bytes per second. With less, the nodes would end a snapshot
	// before the next page of it is read.
	MinRate = 64 << 10
)

// Manifest describes a backup. It is the file manifest.json.
type Manifest struct {
	Format int `json:"format"`
	// Cluster is the UUID of the cluster, and Partitions the number of its partitions.
	Cluster    string `json:"cluster"`
	Partitions int    `json:"partitions"`
	// Moment is when the cluster had the keys of all files. It is zero with SplitTransactions, and before
	// release 0.7.0, whose files keep transactions whole but are from different times.
	Moment time.Time `json:"moment,omitzero"`
	// SplitTransactions is set if the user has accepted half a transaction.
	SplitTransactions bool `json:"split_transactions,omitempty"`
	// DB is set for the backup of a library application's DB. It has no Moment: each key is from some
	// time since its file was begun.
	DB bool `json:"db,omitempty"`
	// Files are the partitions that are complete, in their order.
	Files []File `json:"files"`
	// Epoch is the highest epoch of any partition at the end of the backup. The tokens of locks
	// follow from it. It is 0 in backups of release 0.1.0.
	Epoch uint64 `json:"epoch,omitempty"`
	// Users describes the file with the users, if the backup has them.
	Users *UsersFile `json:"users,omitempty"`
	// Unfinished is set until the backup is complete.
	Unfinished *Unfinished `json:"unfinished,omitempty"`
	// Continuous is set in place of Moment, Files and Users for a backup that has many moments.
	Continuous *Continuous `json:"continuous,omitempty"`

	// sum is the checksum of the text that the manifest was read from, or stored as.
	sum string
}

func (m *Manifest) encode() ([]byte, error) {
	if m.Continuous != nil {
		return json.Marshal(m) // it is written for each cut
	}
	text, err := json.MarshalIndent(m, "", "  ")
	return append(text, '\n'), err
}

// store replaces the manifest in a place.
func (m *Manifest) store(ctx context.Context, to Place) error {
	text, err := m.encode()
	if err != nil {
		return err
	}
	if err := to.create(ctx, manifestName, writing(text)); err != nil {
		return err
	}
	m.sum = checksum(text)
	return nil
}

// isEmpty reports whether the backup has no file yet.
func (m *Manifest) isEmpty() bool {
	return len(m.Files) == 0 && m.Users == nil && (m.Unfinished == nil || m.Unfinished.Last == nil && len(m.Unfinished.Changes) == 0)
}

// Taken returns the moment of the backup, or else the time of its oldest file. The backup has every write
// from before it.
func (m *Manifest) Taken() time.Time {
	if !m.Moment.IsZero() {
		return m.Moment
	}
	var oldest time.Time
	for _, f := range m.Files {
		if oldest.IsZero() || f.Taken.Before(oldest) {
			oldest = f.Taken
		}
	}
	return oldest
}

// LocalTime formats a time of a backup for its user.
func LocalTime(t time.Time) string { return t.Local().Format(time.DateTime) }

// Keys returns the number of keys in the files.
func (m *Manifest) Keys() (n int) {
	for _, f := range m.Files {
		n += f.Keys
	}
	return n
}

// Cluster is the source of a backup, or the target of a restore.
type Cluster struct {
	Client *client.Client
	// DB is nil for the store.
	DB *bulk.DB
	// Call sends a request to the cluster's API, and repeats it until a node answers. It encodes
	// body and decodes into answer, unless they are nil.
	Call func(ctx context.Context, method, path string, body, answer any) error
	// OutlastLarge calls do, and repeats it if it fails because a large request of another client takes long.
	OutlastLarge func(ctx context.Context, do func() error) error
	// Authority is the fingerprint of the cluster's authority, or "" without TLS.
	Authority string
}

// Verify reads a whole full backup, and returns an error if it is incomplete or damaged. Of a continuous backup,
// it reads the last moment: see [History.Survey] for the others.
func Verify(ctx context.Context, from Place) (Manifest, error) {
	c, err := openContents(ctx, from, time.Time{}, "")
	if err != nil {
		return Manifest{}, err
	}
	defer c.close()
	err = c.verify(ctx, true, func(bulk.Record) {})
	return c.Manifest, err
}

// requireManifest is [readManifest] for a place that should have a backup.
func requireManifest(ctx context.Context, from Place) (Manifest, error) {
	m, err := readManifest(ctx, from)
	if errors.Is(err, fs.ErrNotExist) {
		return m, fmt.Errorf("%s has no backup: %w", from, err)
	}
	return m, err
}

func readManifest(ctx context.Context, from Place) (m Manifest, err error) {
	text, err := readAll(ctx, from, manifestName, maxManifestBytes)
	if err != nil {
		return m, err
	}
	m.sum = checksum(text)
	if err := json.NewDecoder(cli.NewManifestReader(bytes.NewReader(text))).Decode(&m); err != nil {
		return m, fmt.Errorf("%s in %s is corrupted: %w", manifestName, from, err)
	}
	if m.Format < format || m.Format > formatContinuous {
		return m, fmt.Errorf("%s has format %d, and this kvctl reads formats up to %d: use the version that made the backup, or a newer one", from, m.Format, formatContinuous)
	}
	if m.Partitions < 1 || len(m.Files) > m.Partitions {
		return m, fmt.Errorf("%s in %s is corrupted: it has %d files for %d partitions", manifestName, from, len(m.Files), m.Partitions)
	}
	if m.Continuous != nil {
		if err := m.Continuous.check(m.Partitions); err != nil {
			return m, fmt.Errorf("%s in %s is corrupted: %w", manifestName, from, err)
		}
	}
	named := map[string]bool{}
	for _, f := range m.Files {
		if named[f.Name] {
			return m, fmt.Errorf("%s in %s is corrupted: it names %s twice, so a partition is missing", manifestName, from, f.Name)
		}
		named[f.Name] = true
	}
	return m, nil
}
