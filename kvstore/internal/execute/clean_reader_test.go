package execute

import (
	"errors"
	"fmt"
	"hash/maphash"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/effect"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

const now, tolerance = 100_000, 2000

// node has one replica with all keys. It is its own [ReadEnv].
type node struct {
	t         *testing.T
	dirty     *DirtyKeys
	items     map[string]command.Item
	isCurrent bool
	lsn       uint64
	// afterItem, if set, runs once after the next key has been read.
	afterItem func()
}

func newNode(t *testing.T) *node {
	seed := maphash.MakeSeed()
	hash := func(key []byte) uint64 { return maphash.Bytes(seed, key) }
	n := &node{t: t, dirty: NewDirtyKeys(hash), items: map[string]command.Item{}, isCurrent: true}
	n.put("a", 0)
	n.put("b", 0)
	return n
}

func (n *node) put(key string, expires uint64) {
	n.items[string(command.UserKey([]byte(key)))] = command.Item{Found: true, Data: []byte("value"), Expires: expires}
}

func (n *node) DirtyKeys() *DirtyKeys      { return n.dirty }
func (n *node) Current() bool              { return n.isCurrent }
func (n *node) Replica([]byte) ReadReplica { return n }
func (*node) Leave()                       {}
func (*node) Return()                      {}
func (*node) Time() command.Time           { return command.Time{Clock: now} }
func (*node) ClockTolerance() uint64       { return tolerance }

func (n *node) Each(_ ReadReplica, space byte, f func(key, value []byte, version partition.Position) error) error {
	for key, item := range n.items {
		if key[0] != space {
			continue
		}
		if err := f([]byte(key), item.Data, item.Version); err != nil {
			return err
		}
	}
	return nil
}

func (n *node) Item(_ ReadReplica, key []byte, _ command.Want) (command.Item, error) {
	if after := n.afterItem; after != nil {
		n.afterItem = nil
		defer after()
	}
	return n.items[string(key)], nil
}

// log appends an entry that writes a key.
func (n *node) log(key string) {
	n.lsn++
	if err := n.dirty.Logged(n.lsn, []effect.Effect{{Kind: effect.Set, Key: command.UserKey([]byte(key))}}); err != nil {
		n.t.Fatal(err)
	}
}

func (n *node) write(key string) {
	n.log(key)
	n.dirty.Committed(n.lsn)
}

func (n *node) wantAnswer(text string, want bool) {
	n.t.Helper()
	var args message.Args
	for word := range strings.FieldsSeq(text) {
		args = append(args, []byte(word))
	}
	var request command.Request
	if err := request.Parse(message.Request{Commands: []message.Args{args}}, nil); err != nil {
		n.t.Fatal(err)
	}
	plan := request.Plan()
	reader := Reader{Env: n}
	_, err := reader.Read(&plan, nil)
	if want && err != nil || !want && !errors.Is(err, ErrAskPrimary) {
		n.t.Errorf("%s: error %v, want an answer: %v", text, err, want)
	}
}

func TestAKeyIsCleanWhenAllItsWritesAreCommitted(t *testing.T) {
	n := newNode(t)
	n.log("a")
	n.log("a")
	n.wantAnswer("GET a", false)
	n.wantAnswer("MGET b a", false)
	n.wantAnswer("MGET b absent", true)
	n.dirty.Committed(1)
	n.wantAnswer("GET a", false)
	n.dirty.Committed(2)
	n.wantAnswer("GET a", true)
}

func TestAReplacedEntryLeavesItsKeyClean(t *testing.T) {
	n := newNode(t)
	n.log("a")
	n.lsn = 0
	n.log("b")
	n.wantAnswer("GET a", true)
	n.wantAnswer("GET b", false)
}

// A primary reuses the keys of intents. Here a replica has logged a change of one, falls behind, and gets
// a snapshot in which that key has the intent of a later transaction.
func TestTheIntentsOfASnapshotSupersedeTheLoggedOnes(t *testing.T) {
	const snapshotLSN = 10
	intentKey := []byte{txn.IntentSpace, 0}
	intentOn := func(key string) []byte {
		idAndKeyCount := []byte{1, 1, 1, 1}
		return message.AppendBytes(idAndKeyCount, []byte(key))
	}
	for name, logged := range map[string]effect.Effect{
		"a deletion":     {Kind: effect.Delete, Key: intentKey},
		"another intent": {Kind: effect.Set, Key: intentKey, Value: intentOn("b")},
	} {
		for _, readsFirst := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, read before the next commit: %t", name, readsFirst), func(t *testing.T) {
				n := newNode(t)
				if err := n.dirty.Logged(1, []effect.Effect{logged}); err != nil {
					t.Fatal(err)
				}
				n.items[string(intentKey)] = command.Item{Found: true, Data: intentOn("a")}
				n.lsn = snapshotLSN
				n.dirty.Replaced(snapshotLSN)
				if readsFirst {
					n.wantAnswer("GET a", false)
				}
				n.write("c")
				n.wantAnswer("GET a", false)
				n.wantAnswer("GET b", true)
			})
		}
	}
}

func TestWhatHappensDuringARead(t *testing.T) {
	writeOthers := func(count int) func(*node) {
		return func(n *node) {
			for i := range count {
				n.write(fmt.Sprint("other ", i))
			}
		}
	}
	for name, tt := range map[string]struct {
		event   func(*node)
		answers bool
	}{
		"its first key is written":          {func(n *node) { n.write("a") }, false},
		"other keys are written":            {writeOthers(recentWrites), true},
		"too many keys to remember":         {writeOthers(recentWrites + 1), false},
		"the lease ends":                    {func(n *node) { n.isCurrent = false }, false},
		"a snapshot replaces the partition": {func(n *node) { n.dirty.Replaced(n.lsn) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			n := newNode(t)
			n.afterItem = func() { tt.event(n) }
			n.wantAnswer("MGET a b", tt.answers)
		})
	}
}

func TestThePrimaryDecidesWhenAValueExpires(t *testing.T) {
	n := newNode(t)
	for expires, answers := range map[uint64]bool{now - 1: false, now + tolerance - 1: false, now + tolerance + 2: true} {
		n.put("a", expires)
		n.wantAnswer("GET a", answers)
	}
}

func TestAWriteIsLeftToThePrimary(t *testing.T) {
	newNode(t).wantAnswer("SET a 1", false)
}
