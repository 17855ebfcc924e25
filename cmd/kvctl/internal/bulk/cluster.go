package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Cluster is a client that knows the partitions and the clock of its cluster.
type Cluster struct {
	UUID       string
	Partitions int
	// MapVersion is the version of the cluster map, which also has the users.
	MapVersion uint64
	// HasOrderedCuts is false if a node may know neither [api.Cut.Ordered] nor a selection of changes.
	HasOrderedCuts bool
	// OutlastLarge calls read, and may repeat it if the large request of another client has made it fail.
	// The default calls it once.
	OutlastLarge func(ctx context.Context, read func() error) error
	// DB is nil for the store. Otherwise it takes the scans and the writes, and there are no snapshots.
	DB *DB

	client *client.Client
	// The cluster's clock showed remote when this machine's clock showed local.
	remote, local time.Time
}

const oldClusterFix = "use the kvctl of the cluster's release, or upgrade the cluster first (see docs/operate/upgrade.md)"

// Connect asks the cluster for its partitions and its time. It rejects a cluster whose protocol version is
// too old, because its nodes could ignore parts of a request, and so leave out or misplace data.
func Connect(ctx context.Context, c *client.Client) (*Cluster, error) {
	status, err := c.Status(ctx)
	if errors.Is(err, api.ErrNotFound) { // not wrapped, because its exit code stands for a missing key
		return nil, fmt.Errorf("%s. If the cluster runs release 0.0.1, %s", err.Error(), oldClusterFix)
	}
	if err != nil {
		return nil, err
	}
	if status.PartitionCount < 1 {
		return nil, api.Errorf(api.CodeUnavailable, "the node has not joined a cluster yet: see kvctl cluster wait")
	}
	if status.Protocol < protocol.OldestPeer {
		return nil, fmt.Errorf("the cluster uses protocol version %d, and this kvctl needs at least version %d: %s",
			status.Protocol, protocol.OldestPeer, oldClusterFix)
	}
	now := time.Now()
	return &Cluster{
		UUID:           status.ClusterUUID,
		Partitions:     status.PartitionCount,
		MapVersion:     status.Version,
		HasOrderedCuts: status.Protocol >= protocol.OrderedCuts,
		OutlastLarge:   readOnce,
		client:         c.Database(0),
		remote:         cmp.Or(status.Time, now),
		local:          now,
	}, nil
}

func readOnce(_ context.Context, read func() error) error { return read() }

// Now returns the time of the cluster. If the clock of this machine decided and was wrong, values
// would be omitted as expired.
func (c *Cluster) Now() time.Time { return c.remote.Add(time.Since(c.local)).UTC() }

// Selection chooses keys.
type Selection struct {
	// Database may be [kvwire.AllDatabases].
	Database int
	Prefix   string
}

// Has reports whether the key of a record is selected.
func (s Selection) Has(r Record) bool {
	return (s.Database == kvwire.AllDatabases || s.Database == r.Database) && strings.HasPrefix(r.Key, s.Prefix)
}

// Snapshot returns the selected keys of a partition, as of one moment. The larger collections are
// in pieces, for [Assemble]. It ends with [api.ErrSnapshotGone] if the partition moves in the meantime.
// The throttle may be nil.
func (c *Cluster) Snapshot(ctx context.Context, partition int, keys Selection, throttle *Throttle) Records {
	o := client.ScanOptions{Partition: &partition, Pieces: true, PageItems: api.MaxScanItems}
	if keys.Database == kvwire.AllDatabases {
		keys.Database = 0
		o.AllDatabases = true
	}
	return withSmallCollections(Prefetch(ctx, func(ctx context.Context) Records {
		if throttle == nil {
			return c.storedRecords(ctx, keys, o)
		}
		o.Pacer = throttle
		return throttle.meter(ctx, c.storedRecords(ctx, keys, o))
	}))
}

// storedRecords returns the items of a scan as records, with all collections in pieces.
func (c *Cluster) storedRecords(ctx context.Context, keys Selection, o client.ScanOptions) Records {
	return func(yield func(Record, error) bool) {
		var taken time.Time
		hasLostKeys := false
		for item, err := range c.scan(ctx, keys.Database, keys.Prefix, o) {
			if taken.IsZero() {
				taken = c.Now() // not before the request, which may have waited for a failover
			}
			r := Record{Database: item.Database, Key: item.Key, Value: item.Data, Expires: expiry(taken, item.TTL)}
			switch {
			case item.Type == kvwire.TypeDamaged && item.Key == "" && hasLostKeys:
				continue // each page of the scan may say so
			case item.Type == kvwire.TypeDamaged:
				hasLostKeys = hasLostKeys || item.Key == ""
				r = noteOfNode(r, *o.Partition)
			case err == nil:
				r.Piece, err = NewPiece(item.Piece, item.Type)
			}
			if !yield(r, err) || err != nil {
				return
			}
		}
	}
}

func (c *Cluster) scan(ctx context.Context, database int, prefix string, o client.ScanOptions) iter.Seq2[client.Item, error] {
	if c.DB != nil {
		return c.DB.Scan(ctx, prefix, o)
	}
	return c.client.Database(database).Scan(ctx, prefix, o)
}

// expiry returns the end of a remaining time to live, or the zero time if ttl is 0.
func expiry(now time.Time, ttl time.Duration) time.Time {
	if ttl == 0 {
		return time.Time{}
	}
	return now.Add(ttl).Truncate(time.Millisecond)
}

// SnapshotAttempts is how often a partition is read whose snapshots end too early.
const SnapshotAttempts = 5

// Scan calls use once for each string of a database with the prefix, for each part of a collection, and
// for each note. If the snapshot of a partition ends too early, the remaining keys come from a newer one.
func (c *Cluster) Scan(ctx context.Context, database int, prefix string, use func(Record) error) error {
	for partition := range c.Partitions {
		// ScanOptions.Newer would hide the moment from which the times to live count.
		snapshot := c.Snapshot(ctx, partition, Selection{Database: database, Prefix: prefix}, nil)
		done := progress{waiting: map[string]bool{}}
		attempt := func() error {
			for r, err := range Assemble(done.remaining(snapshot)) {
				if err == nil {
					err = use(r)
				}
				if err != nil {
					return err
				}
			}
			return nil
		}
		err := c.OutlastLarge(ctx, attempt)
		for n := 1; n < SnapshotAttempts && errors.Is(err, api.ErrSnapshotGone); n++ {
			err = c.OutlastLarge(ctx, attempt)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// progress says which keys of a partition a scan has passed on.
type progress struct {
	// last is the highest key so far.
	last string
	// waiting are the keys up to last whose collections come only at the end of a snapshot.
	waiting map[string]bool
}

// remaining returns the records of a snapshot that earlier ones have not given.
func (p *progress) remaining(snapshot Records) Records {
	return func(yield func(Record, error) bool) {
		passing := false
		for r, err := range snapshot {
			aboutPartition := r.Note() != "" && r.Key == ""
			if err == nil && r.BeginsKey() && !aboutPartition {
				passing = r.Key > p.last || p.waiting[r.Key]
				p.last = max(p.last, r.Key)
				delete(p.waiting, r.Key)
				if passing && r.Piece.hasPages() {
					p.waiting[r.Key] = true
				}
			}
			if (err != nil || passing || r.Piece.IsPage() || aboutPartition) && !yield(r, err) {
				return
			}
		}
	}
}

// AnyCollection reports whether a key of a database with the prefix is a collection.
func (c *Cluster) AnyCollection(ctx context.Context, database int, prefix string) (bool, error) {
	o := client.ScanOptions{KeysOnly: true, Newer: true, PageItems: api.MaxScanItems}
	isCollection := func(item client.Item) bool { return item.Type != "" }
	_, found, err := c.find(ctx, database, prefix, o, isCollection)
	return found, err
}

// find returns the first key of a scan for which wanted is true.
func (c *Cluster) find(
	ctx context.Context, database int, prefix string, o client.ScanOptions, wanted func(client.Item) bool,
) (key string, found bool, err error) {
	err = c.OutlastLarge(ctx, func() error {
		for item, err := range c.scan(ctx, database, prefix, o) {
			if err != nil {
				return err
			}
			if wanted(item) {
				key, found = item.Key, true
				break
			}
		}
		return nil
	})
	return key, found, err
}

// CheckRights returns [api.ErrForbidden] if a key is outside the prefixes or the databases of the
// user. It reads the records only if the user has such limits.
func (c *Cluster) CheckRights(ctx context.Context, records Records) error {
	const outsideAllPrefixes = "\xff" // prefixes are UTF-8
	_, err := c.client.MGet(ctx, outsideAllPrefixes)
	for database := 1; err == nil && database < api.Databases; database++ {
		_, err = c.client.Database(database).MGet(ctx, outsideAllPrefixes)
	}
	if errors.Is(err, api.ErrForbidden) {
		_, err = c.Write(ctx, records, WriteOptions{DryRun: true})
	}
	return err
}

// CheckPrefix returns [api.ErrForbidden] if some of the selected keys of one database are outside the
// prefixes or the databases of the user.
func (c *Cluster) CheckPrefix(ctx context.Context, keys Selection) error {
	if c.DB != nil {
		return nil
	}
	_, err := c.client.Database(keys.Database).MGet(ctx, keys.Prefix)
	if errors.Is(err, api.ErrForbidden) {
		return err
	}
	return nil // other errors concern only the key that equals the prefix
}
