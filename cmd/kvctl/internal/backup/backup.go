// Package backup copies all keys of a cluster into files, and back into any empty cluster.
//
// A backup has one file for each partition, as of one moment, and a [Manifest]. A file is
// compressed with zstd. Each line is a JSON object with a key, its value, and the time when it
// expires, if any. Keys and values that are not text are in base64, as in the HTTP API.
package backup

import (
	"bufio"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"time"

	"github.com/klauspost/compress/zstd"
	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/setting"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	// format is the version of the format that this package writes and reads.
	format       = 1
	manifestName = "manifest.json"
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
	// Files are the partitions that are complete, in their order.
	Files []File `json:"files"`
	// Epoch is the highest epoch of any partition at the end of the backup. The tokens of locks
	// follow from it. It is 0 in backups of release 1001d72.
	Epoch uint64 `json:"epoch,omitempty"`
	// Users describes the file with the users, if the backup has them.
	Users *UsersFile `json:"users,omitempty"`
}

// File describes the file of one partition.
type File struct {
	Name string `json:"name"`
	// Taken is the time of the snapshot.
	Taken time.Time `json:"taken"`
	Keys  int       `json:"keys"`
	// SHA256 is the checksum of the compressed file.
	SHA256 string `json:"sha256"`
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

// Options are the options of [Create].
type Options struct {
	// BytesPerSecond is MinRate or more, or 0 for no limit.
	BytesPerSecond int64
	// Users adds the users, with the hashes of their tokens.
	Users bool
	// Progress is called after each partition.
	Progress func(Manifest)
}

// Create writes a backup, or continues one that was interrupted.
func Create(ctx context.Context, c Cluster, to Place, o Options) error {
	cluster, err := bulk.Connect(ctx, c.Client)
	if err != nil {
		return err
	}
	m, err := readManifest(ctx, to)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		m = Manifest{Format: format, Cluster: cluster.UUID, Partitions: cluster.Partitions}
	case err != nil:
		return err
	case m.Cluster != cluster.UUID:
		return fmt.Errorf("%s has a backup of another cluster, %s: choose another place", to, m.Cluster)
	case len(m.Files) == m.Partitions:
		return fmt.Errorf("%s has a complete backup: choose another place", to)
	}
	if o.Users {
		if m.Users, err = writeUsers(ctx, c, to); err != nil {
			return err
		}
	}
	limit := rate.NewLimiter(rate.Inf, 0)
	if o.BytesPerSecond > 0 {
		limit = rate.NewLimiter(rate.Limit(o.BytesPerSecond), int(max(o.BytesPerSecond, api.MaxKeyBytes+api.MaxValueBytes)))
	}
	for len(m.Files) < m.Partitions {
		f, err := writePartition(ctx, cluster, to, len(m.Files), limit)
		if err != nil {
			return err
		}
		if m.Files = append(m.Files, f); len(m.Files) == m.Partitions {
			if m.Epoch, err = highestEpoch(ctx, c); err != nil {
				return err
			}
		}
		if err := to.create(ctx, manifestName, func(w io.Writer) error {
			e := json.NewEncoder(w)
			e.SetIndent("", "  ")
			return e.Encode(m)
		}); err != nil {
			return err
		}
		o.Progress(m)
	}
	return nil
}

func writePartition(ctx context.Context, c *bulk.Cluster, to Place, partition int, limit *rate.Limiter) (f File, err error) {
	for range bulk.SnapshotAttempts {
		// The time in the name keeps two backups apart that run to the same place at once.
		taken := c.Now()
		f = File{Name: fmt.Sprintf("partition-%d-%s.ndjson.zst", partition, taken.Format("20060102T150405.000000000")), Taken: taken}
		err = to.create(ctx, f.Name, func(w io.Writer) (err error) {
			sum := sha256.New()
			f.Keys, err = writeKeys(ctx, c.Snapshot(ctx, partition, ""), io.MultiWriter(w, sum), limit)
			f.SHA256 = hex.EncodeToString(sum.Sum(nil))
			return err
		})
		if !errors.Is(err, api.ErrSnapshotGone) {
			return f, err
		}
	}
	return f, fmt.Errorf("partition %d was read %d times, and each time its snapshot ended too early: nodes restart, partitions move, or a disk is nearly full; repeat the command later, or allow a higher rate: %w", partition, bulk.SnapshotAttempts, err)
}

// writeKeys writes the keys of a partition.
func writeKeys(ctx context.Context, records bulk.Records, to io.Writer, limit *rate.Limiter) (n int, err error) {
	z, err := zstd.NewWriter(to)
	if err != nil {
		return 0, err
	}
	defer func() { err = cmp.Or(err, z.Close()) }()
	lines := json.NewEncoder(z)
	lines.SetEscapeHTML(false)
	for r, err := range records {
		if err != nil {
			return n, err
		}
		if err := limit.WaitN(ctx, len(r.Key)+len(r.Value)); err != nil {
			return n, err
		}
		if err := lines.Encode(r.JSON()); err != nil {
			return n, err
		}
		n++
	}
	return n, nil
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
	if m.Format != format {
		return m, fmt.Errorf("%s has format %d, and this program reads format %d: use the version that made the backup, or a newer one", from, m.Format, format)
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

// readFile calls use for each key of a file, and then compares the file with the manifest.
func readFile(ctx context.Context, from Place, f File, use func(bulk.Record) error) error {
	r, err := from.open(ctx, f.Name)
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	sum := sha256.New()
	file := bufio.NewReader(io.TeeReader(r, sum))
	keys, err := readKeys(file, use)
	if err != nil {
		return fmt.Errorf("%s in %s: %w", f.Name, from, err)
	}
	if _, err := io.Copy(io.Discard, file); err != nil {
		return fmt.Errorf("%s in %s: %w", f.Name, from, err)
	}
	if found := hex.EncodeToString(sum.Sum(nil)); found != f.SHA256 || keys != f.Keys {
		return fmt.Errorf("%s in %s is damaged: it has %d keys and the checksum %s, and the manifest says %d and %s", f.Name, from, keys, found, f.Keys, f.SHA256)
	}
	return nil
}

func readKeys(file io.Reader, use func(bulk.Record) error) (n int, err error) {
	z, err := zstd.NewReader(file)
	if err != nil {
		return 0, err
	}
	defer z.Close()
	lines := json.NewDecoder(z)
	for {
		var r bulk.JSON
		if err := lines.Decode(&r); errors.Is(err, io.EOF) {
			return n, nil
		} else if err != nil {
			return n, fmt.Errorf("it is damaged after %d keys: %w", n, err)
		}
		if err := use(r.Record()); err != nil {
			return n, err
		}
		n++
	}
}
