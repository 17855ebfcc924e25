package command

import (
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// A version is a position in a log, and names one value of a key. So the members of a group that
// write the same key need different positions. Such a key is always [Remote], and its lock has appended
// spare entries before its intent: see [Group.SpareVersions].
//
// The distance of a write says how many positions before the intent its version is. It is greater
// than that of every later write of the key, and the same for all keys of the member in that intent.

// SpareVersions returns the greatest distance that a write of some keys may have in the group.
func (g *Group) SpareVersions(keys []State) int {
	spare := 0
	for i := range keys {
		spare += max(0, keys[i].Writers-1)
	}
	return min(spare, max(0, len(g.Members)-1))
}

// write is what one member has written to a key.
type write struct {
	key    *entry
	member int
}

// writtenEffect is a write with the index of one of its effects.
type writtenEffect struct {
	write
	effect int
}

// reportedWrite is a write whose version a result or a refusal reports.
type reportedWrite struct {
	write
	result  *api.Result
	refusal *api.Error
}

// noteWrite records that the next effect of the group is a write of the current member.
func (g *groupRun) noteWrite(e *entry) {
	if last, written := g.lastWriter[e]; written && last != g.current {
		g.overwrites = true
	}
	g.lastWriter[e] = g.current
	g.written = append(g.written, writtenEffect{write: write{key: e, member: g.current}, effect: len(g.outer.effects)})
}

// reportVersion records that a result of the current member needs the version of a write of the group.
func (g *groupRun) reportVersion(r *api.Result, key []byte) {
	w := write{key: g.outer.entry(g.inner.space, key), member: g.current}
	isOwn := g.inner.entry(g.inner.space, key).set > 0
	if !isOwn {
		w.member = g.lastWriter[w.key]
	}
	g.reported = append(g.reported, reportedWrite{write: w, result: r})
}

// reportVersionInRefusal does the same for a condition that has failed on the write of an earlier member.
func (g *groupRun) reportVersionInRefusal(member *Request, refusal *api.Error) {
	if version, named := refusal.Details["version"]; !named || version != "" {
		return
	}
	index, _ := strconv.Atoi(refusal.Details["command"]) // an only command is not named
	e := g.outer.entry(g.inner.space, member.Commands[index][1])
	if last, written := g.lastWriter[e]; written {
		g.reported = append(g.reported, reportedWrite{write: write{key: e, member: last}, refusal: refusal})
	}
}

// writeSet stands for the writes of one member to the keys of one intent.
type writeSet struct {
	member    int
	partition uint32
	intent    partition.Position
}

// writeSetOf returns the writeSet of a write. Its intent is zero for a key without a lock.
func (g *groupRun) writeSetOf(w write) writeSet {
	remote := g.outer.remoteOf(w.key)
	if remote == nil {
		return writeSet{member: w.member}
	}
	return writeSet{member: w.member, partition: remote.Partition, intent: remote.Version}
}

// distances returns the distances other than 0, and the first write of each key if there are any.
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

// assignVersions gives versions to the effects and the results, after the last member.
func (g *groupRun) assignVersions() {
	tx := g.outer
	distances, first := g.distances()
	// A zero version stands for the position of the group's own entry.
	versionOf := func(w write) partition.Position {
		set := g.writeSetOf(w)
		if set.intent == (partition.Position{}) {
			return set.intent
		}
		return partition.Position{Epoch: set.intent.Epoch, LSN: set.intent.LSN - distances[set]}
	}

	if g.overwrites {
		for i := range tx.effects { // this remains only for the deletion of an expired value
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
		case r.refusal != nil:
			r.refusal.Details["version"] = version
		case version == "":
			tx.unversioned = append(tx.unversioned, r.result)
		default:
			r.result.Version = version
		}
	}
}
