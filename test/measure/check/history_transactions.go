package check

import (
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// The workloads whose units have keys in several partitions.
const (
	// Bank moves amounts between accounts. An absent account has the balance 0, so the
	// total of each bank is always 0.
	Bank = "bank"
	// Transactions reads and writes random subsets of a few keys, beside operations on
	// single ones.
	Transactions = "transactions"
)

const (
	// memberMark separates the name of a unit from the number of one of its keys.
	memberMark = "#"
	// usualPartitions is the default number of partitions of a cluster.
	usualPartitions  = 16
	keysPerPartition = 2
	largestAmount    = 100
)

// spread returns the keys of a unit, two in each of several partitions. A cluster with
// fewer than the usual partitions may have more of them together.
func spread(name string, partitions int) []string {
	var keys []string
	taken := map[int]int{}
	for n := 0; len(keys) < partitions*keysPerPartition; n++ {
		key := fmt.Sprint(name, memberMark, n)
		p := topology.PartitionOf(topology.HashCRC16Slots, key, usualPartitions)
		if count, used := taken[p]; count < keysPerPartition && (used || len(taken) < partitions) {
			taken[p]++
			keys = append(keys, key)
		}
	}
	return keys
}

// IsAccount reports whether a key is an account of the workload [Bank]. [UnitOf] returns
// its bank.
func IsAccount(key string) bool {
	return strings.Contains(key, "/"+Bank+"/") && strings.Contains(key, memberMark)
}

// getSpread returns the transaction that reads all keys of a unit.
func getSpread(u *keyUnit) target.Op {
	op := target.Op{Kind: target.Transaction}
	for _, key := range u.keys {
		op.Ops = append(op.Ops, target.Op{Kind: target.Get, Key: key})
	}
	return op
}

// someKeys returns n different keys of a unit, in random order.
func (c *recordingClient) someKeys(u *keyUnit, n int) []string {
	keys := make([]string, n)
	for i, at := range c.rng.Perm(len(u.keys))[:n] {
		keys[i] = u.keys[at]
	}
	return keys
}

// someWay returns one of the two kinds of transactions.
func (c *recordingClient) someWay() target.Kind {
	if c.rng.IntN(3) == 0 {
		return target.Update
	}
	return target.Transaction
}

func bank(c *recordingClient, u *keyUnit) Operation {
	accounts := 2
	switch draw := c.rng.IntN(10); {
	case draw < 3:
		return Operation{Op: getSpread(u)}
	case draw < 4:
		accounts += c.rng.IntN(len(u.keys) - 1) // one account pays many
	}
	keys := c.someKeys(u, accounts)
	op, paid := target.Op{Kind: c.someWay()}, int64(0)
	for _, key := range keys[1:] {
		amount := 1 + c.rng.Int64N(largestAmount)
		op.Ops, paid = append(op.Ops, target.Op{Kind: target.Increment, Key: key, Delta: amount}), paid+amount
	}
	op.Ops = append(op.Ops, target.Op{Kind: target.Increment, Key: keys[0], Delta: -paid})
	return Operation{Op: op}
}

func transactions(c *recordingClient, u *keyUnit) Operation {
	keys := c.someKeys(u, 2+c.rng.IntN(3))
	op := target.Op{Kind: c.someWay()}
	var kinds []target.Kind
	switch draw := c.rng.IntN(20); {
	case draw < 6:
		return single(c, keys[0])
	case draw < 8:
		return Operation{Op: getSpread(u)}
	case draw < 10:
		kinds = []target.Kind{target.Get}
	case draw < 12:
		kinds = []target.Kind{target.Set}
	case draw < 13:
		kinds = []target.Kind{target.Delete}
	default:
		// A transaction that reads one key and writes another can show write skew.
		kinds = []target.Kind{target.Get, target.Get, target.Get, target.Set, target.Set, target.Set, target.Delete}
		op.Ops = append(op.Ops, target.Op{Kind: target.Get, Key: keys[0]})
	}
	for _, key := range keys {
		step := target.Op{Kind: kinds[c.rng.IntN(len(kinds))], Key: key}
		if step.Kind == target.Set {
			step.Value = c.unique()
		}
		op.Ops = append(op.Ops, step)
	}
	return Operation{Op: op}
}

// single returns an operation on one key. Its compare-and-set also uses the versions that
// transactions have returned.
func single(c *recordingClient, key string) Operation {
	if c.rng.IntN(2) == 0 && c.load.target.Supports(target.CompareAndSet) {
		return compareAndSet(c, &keyUnit{name: key})
	}
	return register(c, &keyUnit{name: key})
}
