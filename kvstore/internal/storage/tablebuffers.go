package storage

import (
	"reflect"

	"github.com/dgraph-io/badger/v4"
	"github.com/dgraph-io/ristretto/v2/z"
)

// pooledTableBuffers is the capacity of Badger's pool.
const pooledTableBuffers = 8

// tableBuffers is the pool of the buffers in which Badger builds tables.
//
// A compaction fills it with small buffers. Each later flush of a memtable takes the next one, and grows
// it to 28 MiB. Under constant writes, the pool therefore reaches 224 MiB, although one buffer would do.
// Badger has no option for that, so the store empties the pool during and after each compaction.
type tableBuffers struct{ pool *z.AllocatorPool }

// findTableBuffers returns the pool of a database. If another version of Badger has none, release does nothing.
func findTableBuffers(db *badger.DB) tableBuffers {
	field := reflect.ValueOf(db).Elem().FieldByName("allocPool")
	if !field.IsValid() || field.Type() != reflect.TypeFor[*z.AllocatorPool]() {
		return tableBuffers{}
	}
	return tableBuffers{pool: (*z.AllocatorPool)(field.UnsafePointer())}
}

// release frees the buffers that are not in use. The database must be open.
func (b tableBuffers) release() {
	if b.pool == nil {
		return
	}
	for range pooledTableBuffers {
		b.pool.Get(0, "").Release()
	}
}
