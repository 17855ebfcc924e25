package guard

import (
	"errors"
	"fmt"
	"sync"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/badger/v4/options"
)

// formats are the format strings of the two debug messages that the guard depends on. An
// application chooses the version of Badger, and any version may reword them. So the guard
// learns them from a small compaction in memory, and knows them only by what they mean.
type formats struct {
	// tableBuilt comes before a table is installed. Its first arguments are the compactor
	// and the number of entries.
	tableBuilt string
	// compactionDone comes after the tables are installed. Its first argument is the compactor.
	compactionDone string
}

// learnedFormats runs the self-test once for the process.
var learnedFormats = sync.OnceValues(learnFormats)

// selfTestKeys is the number of keys that the self-test compacts.
const selfTestKeys = 7

func learnFormats() (formats, error) {
	o := &observer{}
	db, err := badger.Open(badger.DefaultOptions("").WithInMemory(true).WithLogger(o).
		WithNumCompactors(0).WithCompactL0OnClose(true).WithMetricsEnabled(false).
		WithMemTableSize(1 << 20).WithBaseTableSize(64 << 10).WithValueThreshold(1 << 10).
		WithCompression(options.None).WithBlockCacheSize(0))
	if err != nil {
		return formats{}, err
	}
	o.watch(db)
	if err := errors.Join(fillSelfTest(db), db.Close()); err != nil {
		return formats{}, err
	}
	return o.result()
}

// fillSelfTest writes the keys. Closing the database then compacts them.
func fillSelfTest(db *badger.DB) error {
	return db.Update(func(txn *badger.Txn) (err error) {
		for i := range selfTestKeys {
			err = errors.Join(err, txn.Set(fmt.Append(nil, "key", i), nil))
		}
		return err
	})
}

// observer is the logger of the self-test.
type observer struct {
	mu        sync.Mutex
	db        *badger.DB
	found     formats
	compactor int
	// entries is the number in the first message, and installed that of the new tables.
	entries   uint64
	installed uint64
}

func (o *observer) watch(db *badger.DB) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.db = db
}

func (o *observer) Debugf(format string, args ...any) {
	o.mu.Lock()
	defer o.mu.Unlock()
	compactor, ok := argument[int](args, 0)
	if !ok || o.db == nil {
		return
	}
	entries, _ := argument[uint64](args, 1)
	switch {
	case o.found.tableBuilt == "":
		if entries > 0 && o.db.Levels()[0].NumTables > 0 {
			o.found.tableBuilt = format
			o.compactor = compactor
			o.entries = entries
		}
	case compactor == o.compactor && o.db.Levels()[0].NumTables == 0:
		o.found.compactionDone = format
		o.installed = countEntries(o.db.Tables())
	}
}

func (o *observer) Infof(string, ...any)    {}
func (o *observer) Warningf(string, ...any) {}
func (o *observer) Errorf(string, ...any)   {}

func (o *observer) result() (formats, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	switch {
	case o.found.tableBuilt == "":
		return formats{}, errors.New("it does not report the tables of a compaction")
	case o.found.compactionDone == "":
		return formats{}, errors.New("it does not report the end of a compaction")
	case o.entries != o.installed:
		return formats{}, fmt.Errorf("it reports %d entries for a table with %d", o.entries, o.installed)
	}
	return o.found, nil
}

func countEntries(tables []badger.TableInfo) (entries uint64) {
	for _, t := range tables {
		entries += uint64(t.KeyCount)
	}
	return entries
}

// argument returns an argument of a message, if it exists and has the type.
func argument[T any](args []any, i int) (value T, ok bool) {
	if i < len(args) {
		value, ok = args[i].(T)
	}
	return value, ok
}
