package command

import (
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// This file gives versions to the values that the members of a [Group] write.
//
// A version is a position in a partition's log, and must name only one value of a key. Otherwise a
// write "if the version is still v" could succeed on a value that its client has never seen. A
// transaction normally gives its values the position of its intent, the log entry that has locked
// their keys. That is not enough if several members write the same key.
//
// So before it appends the intent, the primary appends some spare entries, which change nothing. They
// only provide unused positions. The last write of a key can then get the position of the intent, and
// earlier writes get positions before it. A write's distance is how many positions before the intent
// its version is.
//
// For example, three members write the keys a and b of one partition. The spare entries are at 1.10
// and 1.11, and the intent is at 1.12:
//
//	member  request       distance  version
//	0       SET a 1       2         a has 1.10
//	1       MSET a 2 b 2  1         a and b have 1.11
//	2       SET b 3       0         b has 1.12
//
// Two rules decide the distances. All that one member writes under one intent has the same version.
// And that version is lower than those of later members' writes of the same keys.
//
// A key with several writers therefore always needs an intent, and so is a [Remote]. That holds even
// in the partition that evaluates the group, whose keys otherwise need none.

// SpareVersions returns how many spare log entries a primary must append before the entry that locks
// these keys for the group. Each value that a member writes to a key needs a log position of its own
// as its version. The locking entry provides one, and the spare entries, which change nothing, provide
// the others. For example, three members that each run "INCR a" need two.
//
// The result is an upper bound, because the members have not run yet. It is 0 if no key has several
// writers.
func (g *Group) SpareVersions(keys []State) int {
	spare := 0
	for i := range keys {
		spare += max(0, keys[i].Writers-1)
	}
	return min(spare, max(0, len(g.Members)-1))
}

// write identifies the value that one member of a group has written to one key. member is an index in
// [Group.Members].
type write struct {
	key    *entry
	member int
}

// writtenEffect links a member's write to one of its effects, which must get the version of that
// write. effect is an index in the effects of the group's [Tx].
type writtenEffect struct {
	write
	effect int
}

// reportedWrite is a write whose version must appear in the response to a member of a [Group]. The
// version is only known after the last member has run, and is then put into result or rejection, of which
// one is set. For example, a "set if absent" fails on a value that an earlier member has written. Its
// rejection must report the version of that value.
type reportedWrite struct {
	write
	result    *api.Result
	rejection *api.Error
}

// noteWrite records that the current member writes the key e. The caller adds the effect to the
// group's [Tx] next.
func (g *groupRun) noteWrite(e *entry) {
	if last, written := g.lastWriter[e]; written && last != g.current {
		g.overwrites = true
	}
	g.lastWriter[e] = g.current
	g.written = append(g.written, writtenEffect{write: write{key: e, member: g.current}, effect: len(g.outer.effects)})
}

// reportVersion records that a result of the current member must report the version of a key that the
// group has written. The writer is this member, or else the last one before it that has written the
// key. [groupRun.assignVersions] fills the version in later.
func (g *groupRun) reportVersion(r *api.Result, key []byte) {
	w := write{key: g.outer.entry(g.inner.space, key), member: g.current}
	isOwn := g.inner.entry(g.inner.space, key).set > 0
	if !isOwn {
		w.member = g.lastWriter[w.key]
	}
	g.reported = append(g.reported, reportedWrite{write: w, result: r})
}

// reportVersionInRejection is like [groupRun.reportVersion] for an error. A failed condition, such as
// "set if absent", tells the client the version that the key has. If an earlier member of the group
// has written that value, the detail "version" is still empty, and must be filled in later.
func (g *groupRun) reportVersionInRejection(member *Request, rejection *api.Error) {
	if version, named := rejection.Details["version"]; !named || version != "" {
		return
	}
	// [blame] has put the index of the failed command into the detail "command". It leaves that out if
	// the request has only one command. Atoi then returns 0, which is the right index.
	index, _ := strconv.Atoi(rejection.Details["command"])
	e := g.outer.entry(g.inner.space, member.Commands[index][1])
	if last, written := g.lastWriter[e]; written {
		g.reported = append(g.reported, reportedWrite{write: write{key: e, member: last}, rejection: rejection})
	}
}

// writeSet identifies writes that get the same version: all that one member of a group writes to the
// keys of one intent. An intent is the log entry with which the transaction has locked keys of a
// partition, and the field has its position.
type writeSet struct {
	member    int
	partition uint32
	intent    partition.Position
}

// writeSetOf returns the [writeSet] of a write: the writes of the same member that share its version.
// If the transaction has not locked the key, the field intent is zero. The log entry that commits the
// group then writes the key directly.
func (g *groupRun) writeSetOf(w write) writeSet {
	remote := g.outer.remoteOf(w.key)
	if remote == nil {
		return writeSet{member: w.member}
	}
	return writeSet{member: w.member, partition: remote.Partition, intent: remote.Version}
}

// distances returns, for each [writeSet], how many log positions its version is before the entry that
// has locked its keys. Sets with distance 0 are left out. It goes through the writes from last to
// first, and puts each one before the next write of the same key by another member. The top of this
// file has an example.
//
// first has the earliest write of each key. Both results are nil if no two members have written the
// same key.
func (g *groupRun) distances() (distances map[writeSet]uint64, first map[*entry]write) {
	if !g.overwrites {
		return nil, nil
	}
	distances = map[writeSet]uint64{}
	first = map[*entry]write{}
	for _, w := range slices.Backward(g.written) {
		if later, found := first[w.key]; found && later.member != w.member {
			own := g.writeSetOf(w.write)
			distances[own] = max(distances[own], distances[g.writeSetOf(later)]+1)
		}
		first[w.key] = w.write
	}
	return distances, first
}

// assignVersions runs after the last member. It fills in the versions that results and rejections
// report. If two members have written the same key, it also gives each effect its version. See the
// example at the top of this file.
func (g *groupRun) assignVersions() {
	tx := g.outer
	distances, first := g.distances()
	// versionOf returns zero for a key that the transaction has not locked. Its version is the
	// position of the log entry that commits the group, which is only known after the append.
	versionOf := func(w write) partition.Position {
		set := g.writeSetOf(w)
		if set.intent == (partition.Position{}) {
			return set.intent
		}
		return partition.Position{Epoch: set.intent.Epoch, LSN: set.intent.LSN - distances[set]}
	}

	if g.overwrites {
		// If a member has found a key expired, the group has an effect that deletes the old value. That
		// effect is no member's write, so it gets the version of the first write that follows it. This
		// loop gives that version to all effects of the key. The next loop gives the members' writes
		// their own.
		for i := range tx.effects {
			if w, written := first[tx.storedEntry(tx.effects[i].Key)]; written {
				tx.effects[i].Version = versionOf(w)
			}
		}
		for _, w := range g.written {
			tx.effects[w.effect].Version = versionOf(w.write)
		}
	}
	for _, r := range g.reported {
		version := Version(versionOf(r.write))
		switch {
		case r.rejection != nil:
			r.rejection.Details["version"] = version
		case version == "":
			tx.unversioned = append(tx.unversioned, r.result)
		default:
			r.result.Version = version
		}
	}
}
