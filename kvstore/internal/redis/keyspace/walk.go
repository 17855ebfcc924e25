package keyspace

import (
	"context"
	"slices"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/scan"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
)

// everything is the pattern that matches all keys.
var everything = []byte("*")

// walk reads the keys of a view that match a pattern: one partition after the other, and in
// each of them one prefix after the other.
//
// Invariant: no prefix begins with another one, so each key is read once. After more has returned
// true, at names a partition below end and a prefix that may have keys in it.
type walk struct {
	*Keyspace
	view       View
	pattern    []byte
	prefixes   []prefix
	partitions []clusterkit.Partition
	// snapshots makes the walk read each partition from a snapshot. That pays off only if it goes on to the end.
	snapshots bool
	// at is the next page, and end the partition before which the walk ends.
	at  position
	end int
	// keys and bytes count what was read, including keys that do not match.
	keys, bytes int
}

// prefix is a prefix to read. partition has all its keys, unless it is -1.
type prefix struct {
	text      string
	partition int
}

// position is where a walk continues. Nodes exchange it as JSON.
type position struct {
	Partition int `json:"partition"`
	// Prefix is an index in the walk's prefixes.
	Prefix int `json:"prefix"`
	// Cursor is the cursor of the store, or empty before the first page of the prefix.
	Cursor string `json:"cursor"`
}

func (k *Keyspace) walk(v View, pattern []byte) (*walk, error) {
	m, err := k.core.Map()
	if err != nil {
		return nil, err
	}
	w := &walk{
		Keyspace:   k,
		view:       v,
		pattern:    pattern,
		partitions: m.Partitions,
		end:        len(m.Partitions),
	}
	for _, text := range prefixesToRead(v.Prefixes, pattern) {
		part, err := k.core.Router.PartitionOfPrefix([]byte(text))
		if err != nil {
			return nil, err
		}
		w.prefixes = append(w.prefixes, prefix{text: text, partition: part})
	}
	return w, nil
}

// prefixesToRead returns sorted prefixes that cover each allowed key once that may match the
// pattern, and no forbidden key.
func prefixesToRead(allowed []string, pattern []byte) (read []string) {
	if len(pattern) == 0 {
		return nil
	}
	if len(allowed) == 0 {
		allowed = []string{""}
	}
	literal := LiteralPrefix(pattern)
	for _, p := range slices.Sorted(slices.Values(allowed)) {
		if strings.HasPrefix(literal, p) {
			p = literal
		}
		covered := len(read) > 0 && strings.HasPrefix(p, read[len(read)-1])
		if strings.HasPrefix(p, literal) && !covered && len(p) <= api.MaxKeyBytes {
			read = append(read, p)
		}
	}
	return read
}

// only restarts the walk, for one partition.
func (w *walk) only(part int) {
	w.at = position{Partition: part}
	w.end = part + 1
}

// selects reports whether the view includes a partition.
func (w *walk) selects(part int) bool {
	return !w.view.Local || w.partitions[part].Primary == w.core.ID
}

// more moves to the next page, and reports whether there is one. A partition that was begun
// is completed, even if its primary has changed.
func (w *walk) more() bool {
	for w.at.Partition < w.end {
		if w.begun() || w.selects(w.at.Partition) {
			w.skipForeignPrefixes()
			if w.at.Prefix < len(w.prefixes) {
				return true
			}
		}
		w.at = position{Partition: w.at.Partition + 1}
	}
	return false
}

// skipForeignPrefixes moves to the next prefix that may have keys in the current partition.
func (w *walk) skipForeignPrefixes() {
	for w.at.Prefix < len(w.prefixes) {
		part := w.prefixes[w.at.Prefix].partition
		if part < 0 || part == w.at.Partition {
			return
		}
		w.at.Prefix++
	}
}

// begun reports whether the walk is past the start of its partition.
func (w *walk) begun() bool { return w.at != position{Partition: w.at.Partition} }

// page reads up to limit keys, and returns those that match.
func (w *walk) page(ctx context.Context, limit int) (keys []api.ScanItem, err error) {
	if ctx.Err() != nil {
		return nil, api.Errorf(api.CodeUnavailable, "the keys were not read in time")
	}
	answer, err := w.scan(ctx, scan.Query{
		Partition: w.at.Partition,
		Prefix:    []byte(w.prefixes[w.at.Prefix].text),
		Cursor:    w.at.Cursor,
		Database:  w.view.Database,
		Limit:     limit,
		Sorted:    !w.snapshots && w.at.Cursor == "", // a cursor has its own kind
		Newer:     true,
		KeysOnly:  true,
	})
	if err != nil {
		return nil, err
	}
	w.at.Cursor = answer.Cursor
	if w.at.Cursor == "" {
		w.at.Prefix++
	}
	keys = answer.Items[:0]
	for _, item := range answer.Items {
		w.keys++
		w.bytes += len(item.Key)
		if w.view.hasType(item) && datatype.MatchGlob(w.pattern, item.Key) {
			keys = append(keys, item)
		}
	}
	return keys, nil
}

// scan reads a page from the store. The timeout of the view begins again while a large request has locked
// some of its keys, for up to [txn.LargeTimeout].
func (w *walk) scan(ctx context.Context, query scan.Query) (api.ScanAnswer, error) {
	wait := feature.NewLargeWait(txn.LargeTimeout, ctx)
	for {
		attempt, cancel := w.view.limit(ctx)
		answer, err := w.store.Scan(attempt, query)
		cancel()
		if !wait.ShouldRetry(err) {
			return answer, err
		}
	}
}
