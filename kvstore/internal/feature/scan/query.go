package scan

import (
	"bytes"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/trace"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Query asks for one page of a scan.
type Query struct {
	// Prefix selects the keys. Partition is the only partition to scan. If it
	// is -1, all partitions that may have such keys are scanned one after
	// another.
	Prefix    []byte
	Partition int
	// Database may be [kvwire.AllDatabases], unless the scan is sorted.
	Database int
	// Cursor continues after an earlier page. It determines the prefix, the
	// partition and the database.
	Cursor string
	// Limit is the maximum number of items. 0 means [kvwire.DefaultScanItems].
	Limit int
	// Newer continues with a newer snapshot if the cursor's snapshot no longer
	// exists.
	Newer bool
	// KeysOnly leaves out the values.
	KeysOnly bool
	// Pieces begins a scan with [kvwire.CollectionPieces]. Its cursors imply it.
	Pieces bool
	// NoForward returns an error instead of forwarding the request to another
	// node.
	NoForward bool

	// Sorted returns the keys of all partitions in order, and ignores Newer and NoForward. The
	// cursor of a sorted scan implies it. The other fields are only for sorted scans.
	Sorted bool
	// Start is the lowest key, and End the lowest key above the range, or empty.
	Start, End []byte
	Reverse    bool
}

// IsSorted reports whether the query starts or continues a sorted scan.
func (query Query) IsSorted() bool { return query.Sorted || IsSorted(query.Cursor) }

// KeyPrefix returns the prefix of all keys that the scan can return.
func (query Query) KeyPrefix() ([]byte, error) {
	if query.IsSorted() {
		s, err := query.span()
		if s.empty() && !bytes.HasPrefix(s.lo, query.Prefix) {
			return query.Prefix, err
		}
		return s.prefix(), err
	}
	if query.Cursor == "" {
		return query.Prefix, nil
	}
	c, err := decodeCursor(query.Cursor)
	if err != nil {
		return nil, errBadCursor(err)
	}
	return c.prefix, nil
}

// KeyDatabase returns the database of the keys that the scan can return, or [kvwire.AllDatabases].
// The result for an invalid cursor has no meaning.
func (query Query) KeyDatabase() int {
	switch {
	case query.Cursor == "":
		return query.Database
	case query.IsSorted():
		s, _ := decodeSpan(query.Cursor)
		return s.database
	default:
		c, _ := decodeCursor(query.Cursor)
		return c.scope()
	}
}

// Resume returns a cursor that repeats a valid query of a sorted scan.
func (query Query) Resume() string {
	s, _ := query.span()
	return s.encode()
}

// cursor returns the cursor at which a scan that is not sorted starts or continues.
func (query Query) cursor() (cursor, error) {
	if query.Cursor == "" {
		return cursor{
			only:      query.Partition >= 0,
			partition: uint32(max(0, query.Partition)),
			database:  max(0, query.Database),
			all:       query.Database == kvwire.AllDatabases,
			pieces:    query.Pieces && !query.KeysOnly && !query.Newer,
			prefix:    query.Prefix,
			from:      query.Prefix,
		}, nil
	}
	c, err := decodeCursor(query.Cursor)
	if err != nil {
		return cursor{}, errBadCursor(err)
	}
	otherPrefix := len(query.Prefix) > 0 && !bytes.Equal(query.Prefix, c.prefix)
	otherDatabase := query.Database != 0 && query.Database != c.scope()
	otherPartition := query.Partition >= 0 && (!c.only || query.Partition != int(c.partition))
	if otherPrefix || otherDatabase || otherPartition {
		return cursor{}, api.Errorf(api.CodeBadRequest, "the cursor belongs to a scan with another prefix, database or partition")
	}
	if c.pieces && (query.Newer || query.KeysOnly) {
		return cursor{}, api.Errorf(api.CodeBadRequest, "the scan of the cursor has pieces of collections, which need their values and one snapshot: leave out %s and %s", kvwire.QueryNewer, kvwire.QueryValues)
	}
	return c, nil
}

// span returns what a sorted scan still has to read.
func (query Query) span() (span, error) {
	if err := query.checkBounds(); err != nil {
		return span{}, err
	}
	asked := span{
		lo:        query.Prefix,
		hi:        above(query.Prefix),
		reverse:   query.Reverse,
		partition: query.Partition,
		database:  query.Database,
	}
	if bytes.Compare(query.Start, asked.lo) > 0 {
		asked.lo = query.Start
	}
	if endsBefore(query.End, asked.hi) {
		asked.hi = query.End
	}
	if query.Cursor == "" {
		return asked, nil
	}

	rest, err := decodeSpan(query.Cursor)
	if err != nil {
		return span{}, errBadCursor(err)
	}
	if !rest.continues(asked) {
		return span{}, api.Errorf(api.CodeBadRequest, "the cursor belongs to a scan with another prefix, range, direction, database or partition")
	}
	return rest, nil
}

// checkBounds returns an error unless the fields of a sorted scan select a range in one database.
func (query Query) checkBounds() error {
	bounds := []struct {
		name string
		key  []byte
	}{
		{kvwire.QueryPrefix, query.Prefix},
		{kvwire.QueryStart, query.Start},
		{kvwire.QueryEnd, query.End},
	}
	for _, bound := range bounds {
		if len(bound.key) > api.MaxKeyBytes {
			return errTooLong(bound.name, bound.key)
		}
	}
	if len(query.End) > 0 && bytes.Compare(query.Start, query.End) > 0 {
		return api.Errorf(api.CodeBadRequest, "start is above end: start is the lower bound, also in reverse, so exchange them")
	}
	if query.Database == kvwire.AllDatabases {
		return api.Errorf(api.CodeBadRequest, "%s: a sorted scan reads one database: use its number", kvwire.QueryDatabase)
	}
	return nil
}

func errTooLong(name string, key []byte) error {
	return api.Errorf(api.CodeTooLarge, "%s: %d bytes, at most %d are allowed", name, len(key), api.MaxKeyBytes)
}

func errBadCursor(err error) error { return api.Errorf(api.CodeBadRequest, "cursor: %v", err) }

func errPartition(partition, count int) error {
	return api.Errorf(api.CodeBadRequest, "partition: %d is out of range, there are %d partitions", partition, count)
}

// addTo records a page of the query in the trace of a client's request.
func (query Query) addTo(t *trace.Request, page api.ScanAnswer) {
	t.AddScanned(len(page.Items))
	if t.NeedsName() {
		prefix, _ := query.KeyPrefix() // a query with a bad cursor has none
		t.Name(trace.Subject{Op: "scan", Database: query.KeyDatabase(), Key: prefix, Partition: query.Partition})
	}
}
