package check

import (
	"fmt"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// workload is a kind of load. Apart from the numbers of counters, each value
// that it writes is unique in the history. So a read shows which operation
// wrote the value.
type workload struct {
	name string
	// kinds has all operations that the workload uses.
	kinds []target.Kind
	// next returns the next operation of a client on a unit.
	next func(c *recordingClient, u *keyUnit) Operation
	// last returns the operation that reads the complete unit.
	last func(u *keyUnit) target.Op
	// partitions is the number of partitions that the keys of a unit are spread over. It
	// is 0 for a single key, and for keys with a tag.
	partitions int
}

var workloads = []workload{
	{"register", []target.Kind{target.Get, target.Set, target.Delete}, register, getAll, 0},
	{"cas", []target.Kind{target.Get, target.Set, target.CompareAndSet}, compareAndSet, getAll, 0},
	{"create", []target.Kind{target.Get, target.Create, target.Delete}, create, getAll, 0},
	{"counter", []target.Kind{target.Get, target.Increment}, counter, getAll, 0},
	{"list", []target.Kind{target.Get, target.Append}, list, getAll, 0},
	{"batch", []target.Kind{target.Get, target.Set, target.Delete, target.Batch}, batch, getBatch, 0},
	{"scan", []target.Kind{target.Get, target.Set, target.Delete, target.Batch, target.ScanPrefix}, scanWorkload, scanAll, 0},
	{Bank, []target.Kind{target.Transaction, target.Update}, bank, getSpread, 8},
	{Transactions, []target.Kind{target.Get, target.Set, target.Delete, target.Transaction, target.Update}, transactions, getSpread, 3},
}

func getAll(u *keyUnit) target.Op { return target.Op{Kind: target.Get, Key: u.name} }

func register(c *recordingClient, u *keyUnit) Operation {
	op := getAll(u)
	switch draw := c.rng.IntN(10); {
	case draw == 0:
		op.Kind = target.Delete
	case draw < 5:
		op.Kind, op.Value = target.Set, c.unique()
	}
	return Operation{Op: op}
}

// compareAndSet replaces the value that the client saw last. It competes with
// all clients that have seen the same value.
func compareAndSet(c *recordingClient, u *keyUnit) Operation {
	op := getAll(u)
	seen, ok := c.seen[u.name]
	switch draw := c.rng.IntN(10); {
	case ok && draw < 6:
		op.Kind, op.Value, op.Version = target.CompareAndSet, c.unique(), seen.version
		return Operation{Op: op, Expect: seen.value}
	case draw == 9 || !ok && draw > 6:
		op.Kind, op.Value = target.Set, c.unique()
	}
	return Operation{Op: op}
}

func create(c *recordingClient, u *keyUnit) Operation {
	op := getAll(u)
	switch draw := c.rng.IntN(10); {
	case draw < 2:
		op.Kind = target.Delete
	case draw < 6:
		op.Kind, op.Value = target.Create, c.unique()
	}
	return Operation{Op: op}
}

func counter(c *recordingClient, u *keyUnit) Operation {
	op := getAll(u)
	if c.rng.IntN(10) < 6 {
		op.Kind, op.Delta = target.Increment, 1
	}
	return Operation{Op: op}
}

func list(c *recordingClient, u *keyUnit) Operation {
	op := getAll(u)
	if c.rng.IntN(10) < 5 {
		op.Kind, op.Value = target.Append, append(c.unique(), ',')
	}
	return Operation{Op: op}
}

// members returns the keys of a batch.
func members(u *keyUnit) []string {
	return []string{"{" + u.name + "}a", "{" + u.name + "}b", "{" + u.name + "}c"}
}

func getBatch(u *keyUnit) target.Op { return ofAll(u, target.Op{Kind: target.Get}) }

// ofAll returns a batch that applies the same operation to all members.
func ofAll(u *keyUnit, op target.Op) target.Op {
	b := target.Op{Kind: target.Batch}
	for _, key := range members(u) {
		op.Key = key
		b.Ops = append(b.Ops, op)
	}
	return b
}

func batch(c *recordingClient, u *keyUnit) Operation {
	switch draw := c.rng.IntN(20); {
	case draw < 9:
		return Operation{Op: ofAll(u, target.Op{Kind: target.Set, Value: c.unique()})}
	case draw < 10:
		return Operation{Op: ofAll(u, target.Op{Kind: target.Delete})}
	case draw < 13:
		keys := members(u)
		return Operation{Op: target.Op{Kind: target.Get, Key: keys[c.rng.IntN(len(keys))]}}
	default:
		return Operation{Op: getBatch(u)}
	}
}

// scanAll reads all members by the prefix that they share.
func scanAll(u *keyUnit) target.Op {
	op := getBatch(u)
	op.Kind, op.Key = target.ScanPrefix, "{"+u.name+"}"
	return op
}

// scanWorkload mixes scans with operations that write the scanned keys as a whole.
func scanWorkload(c *recordingClient, u *keyUnit) Operation {
	if c.rng.IntN(2) == 0 {
		return Operation{Op: scanAll(u)}
	}
	return batch(c, u)
}

// unique returns a value that no other operation writes.
func (c *recordingClient) unique() []byte {
	c.values++
	return fmt.Appendf(nil, "%d.%d", c.id, c.values)
}
