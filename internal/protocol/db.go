package protocol

// With these routes, kvctl reads, backs up and restores the DB of a library application. Each takes a
// POST, with gob in both directions. Each is idempotent and stateless, so kvctl can retry it on any node.
const (
	DBReadPath   = "/clusterkit/db/read"   // takes a key, and returns a DBItem
	DBScanPath   = "/clusterkit/db/scan"   // takes a DBScan, and returns a DBPage
	DBCreatePath = "/clusterkit/db/create" // takes a list of DBItem, and returns a DBOutcome for each
)

// MaxDBRequestBytes limits the body of a request. It is enough for the largest item.
const MaxDBRequestBytes = 33 << 20

// DBItem is a key with its value. In a response, Version is "" if the key does not exist.
type DBItem struct {
	Key, Version string
	Value        []byte
}

// DBScan asks for the first items of a range. It has the fields of clusterkit.Range.
type DBScan struct {
	Prefix, Start, End, After, Partition string
	Limit                                int
	KeysOnly                             bool
}

// DBPage is the response to a [DBScan]. If More is set, it has an item, and others may follow.
type DBPage struct {
	Items []DBItem
	More  bool
}

// DBOutcome says what has become of an item that was to be created.
type DBOutcome uint8

// The outcomes. Only the first one changes the DB.
const (
	DBCreated   DBOutcome = iota
	DBUnchanged           // the key has this value already
	DBKept                // the key keeps another value
)
