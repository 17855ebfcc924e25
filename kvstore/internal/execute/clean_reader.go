package execute

import (
	"errors"
	"math"
	"slices"

	"github.com/skshohagmiah/clusterkit/engine/clock"
	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/pagekey"
)

// ErrAskPrimary is returned if this node cannot serve a read by itself. Nothing was executed, and the
// read goes to the primary. So no rule of this file can make a request fail.
var ErrAskPrimary = errors.New("only the primary can answer this read")

// ReadReplica is this node's replica of one partition. It may be the primary.
type ReadReplica interface {
	// DirtyKeys returns the keys that the replica cannot read by itself.
	DirtyKeys() *DirtyKeys
	// Current reports whether the replica has every entry that was committed before the call, at least in
	// its log, and is not known to be corrupt.
	Current() bool
}

// ReadEnv is everything that a read needs from its node. The server passes the real node, and the
// simulator its own.
type ReadEnv interface {
	// Replica returns the replica of the partition that has a client's key, or nil if there is none that could
	// be current.
	Replica(name []byte) ReadReplica
	// Item returns the committed state of a stored key.
	Item(replica ReadReplica, key []byte, want command.Want) (command.Item, error)
	// Each calls f for all committed keys whose first byte is space. Like the wait for a mutex, it must
	// come between Leave and Return.
	Each(replica ReadReplica, space byte, f func(key, value []byte, version partition.Position) error) error
	Leave()
	Return()
	// Time returns the present moment, with a new seed.
	Time() command.Time
	// ClockTolerance returns by how many milliseconds the clocks of two nodes can differ.
	ClockTolerance() uint64
}

// ClockTolerance is the [ReadEnv.ClockTolerance] of a real cluster.
const ClockTolerance = uint64(clock.Tolerance / clock.Millisecond)

// Reader serves reads from the replicas of a node. The zero value with an Env is ready to use. It is
// not safe for concurrent use.
type Reader struct {
	Env ReadEnv

	tx command.Tx
	// marks has the keys that were read since the last Reset.
	marks []mark
}

// mark says that a key was clean before it was read.
type mark struct {
	replica ReadReplica
	dirty   *DirtyKeys
	stamp   stamp
}

// Read evaluates a plan, and appends its replies to dst. The keys may be in any partitions. If it
// succeeds, all keys that this Reader has read since the last Reset had their values at one moment
// during the call. The only errors are [ErrAskPrimary] and [command.ErrOverQuota].
//
//  1. Before it reads a key, it checks that the key is clean.
//  2. It gives up if the commands would write, or have read a value that is about to expire.
//  3. It checks that each replica is current. So their logs have every write that was committed by then.
//  4. It checks that no write of the keys has entered these logs since step 1.
func (r *Reader) Read(plan *command.Plan, dst []message.Reply) (command.Outcome, error) {
	earlier := len(r.marks)
	plan.Host.OnFollowers = true
	outcome, err := r.tx.Evaluate(plan, r.Env.Time(), (*source)(r), dst)
	plan.Host.OnFollowers = false
	if err != nil {
		outcome, err = outcomeOfFailure(err)
	}
	if err != nil {
		r.forget(earlier)
		return command.Outcome{}, err
	}
	if !r.mayServe(&outcome) || !areCurrent(r.marks[earlier:]) || !areUnchanged(r.marks) {
		r.forget(earlier)
		return command.Outcome{}, ErrAskPrimary
	}
	return outcome, nil
}

// outcomeOfFailure returns the result of a read whose evaluation has failed. Most such reads go to the primary.
func outcomeOfFailure(err error) (command.Outcome, error) {
	if command.IsOverQuota(err) {
		return command.Outcome{}, err
	}
	if retry := command.AsksForRetry(err); retry != nil { // a script has found undeclared keys
		return command.Outcome{Rejected: retry, ValidUntil: math.MaxUint64}, nil //nolint:nilerr // a rejection is a result of the read
	}
	return command.Outcome{}, ErrAskPrimary
}

// keptMarks limits the memory that a Reader keeps for its next use.
const keptMarks = 1024

// Reset forgets the keys that were read.
func (r *Reader) Reset() {
	r.forget(0)
	r.tx = command.Tx{} // an idle reader keeps no value in memory
	if cap(r.marks) > keptMarks {
		r.marks = nil
	}
}

func (r *Reader) forget(from int) { r.marks = slices.Delete(r.marks, from, len(r.marks)) }

// mayServe reports whether an outcome is valid without the primary. Only the primary deletes expired
// values, and its clock decides when they expire. A scan there may already have left out a value that is
// still alive by the clock of this node.
func (r *Reader) mayServe(outcome *command.Outcome) bool {
	if len(outcome.Effects) > 0 {
		return false
	}
	return outcome.ValidUntil == math.MaxUint64 || outcome.ValidUntil > r.Env.Time().Clock+r.Env.ClockTolerance()
}

func areCurrent(marks []mark) bool {
	var last ReadReplica
	for i := range marks {
		if marks[i].replica != last && !marks[i].replica.Current() {
			return false
		}
		last = marks[i].replica
	}
	return true
}

func areUnchanged(marks []mark) bool {
	for i := range marks {
		if m := &marks[i]; !m.dirty.unchanged(&m.stamp) {
			return false
		}
	}
	return true
}

// source implements [command.Source] for the commands of a [Reader].
type source Reader

func (s *source) Item(key []byte, want command.Want) (command.Item, error) {
	m, err := s.markOf(key)
	if err != nil {
		return command.Item{}, err
	}
	item, err := s.Env.Item(m.replica, key, want)
	if pagekey.Is(key) && !m.dirty.unchanged(&m.stamp) {
		return command.Item{}, ErrAskPrimary // the collection has changed since its head was read
	}
	return item, err
}

// markOf returns the mark under which a stored key is read. A page has that of its collection's head.
func (s *source) markOf(key []byte) (*mark, error) {
	clientKey := command.NameOf(key)
	if clientKey == nil {
		return nil, ErrAskPrimary
	}
	replica := s.Env.Replica(clientKey)
	if replica == nil {
		return nil, ErrAskPrimary
	}
	dirty := replica.DirtyKeys()
	hash := keyHash(dirty.hash(clientKey))
	if pagekey.Is(key) {
		for i := range slices.Backward(s.marks) {
			if s.marks[i].stamp.hash == hash {
				return &s.marks[i], nil
			}
		}
	}

	if !dirty.loaded.Load() && loadIntents(s.Env, replica) != nil {
		return nil, ErrAskPrimary
	}
	stamp, isClean := dirty.stamp(hash)
	if !isClean {
		return nil, ErrAskPrimary
	}
	s.marks = append(s.marks, mark{replica: replica, dirty: dirty, stamp: stamp})
	return &s.marks[len(s.marks)-1], nil
}

// loadIntents reads the stored intents of a replica, before its first read.
func loadIntents(env ReadEnv, replica ReadReplica) error {
	if !replica.Current() { // the storage may still have the data of an earlier replica
		return ErrAskPrimary
	}
	env.Leave()
	defer env.Return()
	return replica.DirtyKeys().load(func(f func(key, value []byte) error) error {
		return env.Each(replica, txn.IntentSpace, func(key, value []byte, _ partition.Position) error { return f(key, value) })
	})
}

// Absence returns the stamp of a key that a [command.Fetch] does not find. It is always the same, because a
// later Read of this Reader fails if the key was written meanwhile. No primary has this stamp.
func (*source) Absence([]byte) string { return "settled" }
