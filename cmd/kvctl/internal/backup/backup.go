// Package backup copies all keys of a cluster into files, and back into any empty cluster.
//
// A backup has one file for each partition, as of one moment, and a [Manifest]. The moments are
// such that the files hold each transaction wholly or not at all. A file is compressed with zstd.
// Each line is a JSON object with a key, its value, the time when it expires, if any, and its
// database, unless that is 0. Keys and values that are not text are in base64, as in the HTTP API.
package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/setting"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	// format is the version of the format, unless a key or a user names a database. Then it is
	// formatWithDatabases, which releases refuse, because they would merge the databases.
	format, formatWithDatabases = 1, 2
	manifestName                = "manifest.json"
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
	// Mark is the [api.Cut.Mark] that all files fit. It is empty if the cluster had no transactions
	// across partitions, or if an earlier release made the backup.
	Mark string `json:"mark,omitempty"`
	// Files are the partitions that are complete, in their order.
	Files []File `json:"files"`
	// Epoch is the highest epoch of any partition at the end of the backup. The tokens of locks
	// follow from it. It is 0 in backups of release 1001d72.
	Epoch uint64 `json:"epoch,omitempty"`
	// Users describes the file with the users, if the backup has them.
	Users *UsersFile `json:"users,omitempty"`
	// Unfinished is set until the backup is complete.
	Unfinished *Unfinished `json:"unfinished,omitempty"`
}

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
	// Call sends a request to the cluster's API, and repeats it until a node answers. It encodes
	// body and decodes into answer, unless they are nil.
	Call func(ctx context.Context, method, path string, body, answer any) error
	// Authority is the fingerprint of the cluster's authority, or "" without TLS.
	Authority string
}

// Verify reads a whole backup, and returns an error if it is incomplete or damaged.
func Verify(ctx context.Context, from Place) (Manifest, error) {
	return verify(ctx, from, true)
}

// verify reads the keys of a backup, and on request its users.
func verify(ctx context.Context, from Place, withUsers bool) (Manifest, error) {
	m, err := readManifest(ctx, from)
	if errors.Is(err, fs.ErrNotExist) {
		return m, fmt.Errorf("%s has no backup: %w", from, err)
	}
	if err != nil {
		return m, err
	}
	if len(m.Files) != m.Partitions {
		return m, fmt.Errorf("%s has only %d of %d partitions: the backup was interrupted; repeat the command that made it to finish it", from, len(m.Files), m.Partitions)
	}
	for _, f := range m.Files {
		if err := readFile(ctx, from, f, func(bulk.Record) error { return nil }); err != nil {
			return m, err
		}
	}
	if withUsers && m.Users != nil {
		if _, err := readUsers(ctx, from, *m.Users); err != nil {
			return m, fmt.Errorf("the keys of the backup are complete, but its users cannot be read: %w: restore without --users, and create them with kvctl user create", err)
		}
	}
	return m, nil
}

func readManifest(ctx context.Context, from Place) (m Manifest, err error) {
	r, err := from.open(ctx, manifestName)
	if err != nil {
		return m, err
	}
	defer func() { _ = r.Close() }()
	if err := json.NewDecoder(setting.Decode(r)).Decode(&m); err != nil {
		return m, fmt.Errorf("%s in %s is damaged: %w", manifestName, from, err)
	}
	if m.Format != format && m.Format != formatWithDatabases {
		return m, fmt.Errorf("%s has format %d, and this program reads formats up to %d: use the version that made the backup, or a newer one", from, m.Format, formatWithDatabases)
	}
	if m.Partitions < 1 || len(m.Files) > m.Partitions {
		return m, fmt.Errorf("%s in %s is damaged: it has %d files for %d partitions", manifestName, from, len(m.Files), m.Partitions)
	}
	named := map[string]bool{}
	for _, f := range m.Files {
		if named[f.Name] {
			return m, fmt.Errorf("%s in %s is damaged: it names %s twice, so a partition is missing", manifestName, from, f.Name)
		}
		named[f.Name] = true
	}
	return m, nil
}
