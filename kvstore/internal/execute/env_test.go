package execute_test

import (
	"errors"
	"hash/crc32"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/execute"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// node is all of a [execute.Env]. Its log commits only when the test says so.
type node struct {
	t         *testing.T
	partition *execute.Partition

	epoch  uint64
	leased bool
	// confirmations counts the calls of Confirm, and confirmErr is their answer.
	confirmations int
	confirmErr    error

	locked    bool
	log       [][]byte
	committed uint64
	waiting   []chan error
	failure   error
	items     map[string]command.Item

	// onItem, onAppend and onSleep, unless nil, run within these methods. Without onSleep, a request
	// that has to sleep times out.
	onItem, onAppend, onSleep func()
}

// newNode returns a primary that has a lease and no keys.
func newNode(t *testing.T) *node {
	hash := func(key []byte) uint64 { return uint64(crc32.ChecksumIEEE(key)) }
	return &node{
		t:         t,
		partition: execute.NewPartition(0, new(execute.Absences), hash),
		epoch:     1,
		leased:    true,
		items:     map[string]command.Item{},
	}
}

// attempt returns an attempt to run one command on the key "k".
func (n *node) attempt(c api.Command) *execute.Attempt {
	n.t.Helper()
	c.Key = []byte("k")
	request := new(command.Request)
	if err := request.Parse(message.FromBatch(api.Batch{Commands: []api.Command{c}}), nil); err != nil {
		n.t.Fatal(err)
	}
	return &execute.Attempt{
		Env:       execute.Env{Log: n, Keys: n, Clock: n, Task: n},
		Partition: n.partition,
		Plan:      new(request.Plan()),
	}
}

// begin returns an attempt that has begun.
func (n *node) begin(c api.Command) *execute.Attempt {
	n.t.Helper()
	a := n.attempt(c)
	if err := a.Begin(); err != nil {
		n.t.Fatalf("begin %s: %v", c.Op, err)
	}
	return a
}

// finish returns the result of an attempt that must succeed.
func (n *node) finish(a *execute.Attempt) api.Result {
	n.t.Helper()
	replies, err := a.Finish()
	if err != nil {
		n.t.Fatalf("finish: %v", err)
	}
	return message.Results(replies)[0]
}

// commit commits the whole log.
func (n *node) commit() {
	for _, data := range n.log[n.committed:] {
		n.committed++
		entry, err := effect.Decode(data)
		if err != nil {
			n.t.Fatal(err)
		}
		for _, e := range entry.Effects {
			n.items[string(e.Key)] = command.ItemOf(e, partition.Position{Epoch: n.epoch, LSN: n.committed})
		}
	}
	n.partition.Committed(n.committed)
	n.answer(nil)
}

// depose ends the role of the primary.
func (n *node) depose() {
	n.epoch = 0
	n.partition.Deposed()
	n.answer(errors.New("deposed"))
}

func (n *node) answer(err error) {
	for _, waiter := range n.waiting {
		waiter <- err
	}
	n.waiting = nil
}

func (n *node) Serving() uint64    { return n.epoch }
func (n *node) Lock()              { n.locked = true }
func (n *node) Unlock()            { n.locked = false }
func (n *node) Committed() uint64  { return n.committed }
func (n *node) Leased(uint64) bool { return n.leased }
func (n *node) Fail(err error)     { n.failure = err }

func (n *node) Encode(effects []effect.Effect) ([]byte, error) {
	return effect.Own(effect.Entry{Clock: n.Now(), Effects: effects}), nil
}

func (n *node) Last(epoch uint64) (lsn uint64, committed bool, err error) {
	if epoch != n.epoch {
		return 0, false, execute.ErrNotServing
	}
	lsn = uint64(len(n.log))
	return lsn, lsn == n.committed, nil
}

func (n *node) Append(entry []byte) (partition.Position, error) {
	if n.onAppend != nil {
		n.onAppend()
	}
	n.log = append(n.log, entry)
	return partition.Position{Epoch: n.epoch, LSN: uint64(len(n.log))}, nil
}

func (n *node) WaitFor(uint64) <-chan error {
	waiter := make(chan error, 1)
	n.waiting = append(n.waiting, waiter)
	return waiter
}

func (n *node) Confirm(uint64) error {
	n.confirmations++
	return n.confirmErr
}

func (n *node) Item(key []byte, _ command.Want) (command.Item, error) {
	if n.onItem != nil {
		n.onItem()
	}
	return n.items[string(key)], nil
}

func (*node) Each(byte, func(key, value []byte, version partition.Position) error) error { return nil }

func (*node) Now() uint64      { return 1000 }
func (*node) DayOffset() int64 { return 0 }

func (n *node) Sleep() bool {
	if n.onSleep == nil {
		return false
	}
	n.onSleep()
	return true
}

func (n *node) Waker() execute.Waker { return n }
func (*node) Wake()                  {}
func (*node) Leave()                 {}
func (*node) Return()                {}
