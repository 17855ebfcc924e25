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
// The depth of a write says how many positions before the intent its version is. It is greater
// than that of every later write of the key, and the same for all keys of the member in that intent.

// SpareVersions returns the greatest depth that a write of some keys may have in the group.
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

// describedWrite is a write whose version a result or a refusal reports.
type describedWrite struct {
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

// describe records that a result of the current member needs the version of a write of the group.
func (g *groupRun) describe(r *api.Result, key []byte) {
	w := write{key: g.outer.entry(g.inner.space, key), member: g.current}
	isOwn := g.inner.entry(g.inner.space, key).set > 0
	if !isOwn {
		w.member = g.lastWriter[w.key]
	}
	g.described = append(g.described, describedWrite{write: w, result: r})
}

// describeRefusal does the same for a condition that has failed on the write of an earlier member.
func (g *groupRun) describeRefusal(member *Request, refusal *api.Error) {
	if version, named := refusal.Details["version"]; !named || version != "" {
		return
	}
	index, _ := strconv.Atoi(refusal.Details["command"]) // an only command is not named
	e := g.outer.entry(g.inner.space, member.Commands[index][1])
	if last, written := g.lastWriter[e]; written {
		g.described = append(g.described, describedWrite{write: write{key: e, member: last}, refusal: refusal})
	}
}

// portion stands for the writes of one member to the keys of one intent.
type portion struct {
	member    int
	partition uint32
	intent    partition.Position
}

// portionOf returns the portion of a write. Its intent is zero for a key without a lock.
func (g *groupRun) portionOf(w write) portion {
	remote := g.outer.remoteOf(w.key)
	if remote == nil {
		return portion{member: w.member}
	}
	return portion{member: w.member, partition: remote.Partition, intent: remote.Version}
}

// depths returns the depths other than 0, and the first write of each key if there are any.
func (g *groupRun) depths() (depths map[portion]uint64, first map[*entry]write) {
	if !g.overwrites {
		return nil, nil
	}
	depths = map[portion]uint64{}
	first = map[*entry]write{}
	for _, w := range slices.Backward(g.written) {
		if later, found := first[w.key]; found && later.member != w.member {
			own := g.portionOf(w.write)
			depths[own] = max(depths[own], depths[g.portionOf(later)]+1)
		}
		first[w.key] = w.write
	}
	return depths, first
}

// assignVersions gives versions to the effects and the results, after the last member.
func (g *groupRun) assignVersions() {
	tx := g.outer
	depths, first := g.depths()
	// A zero version stands for the position of the group's own entry.
	versionOf := func(w write) partition.Position {
		p := g.portionOf(w)
		if p.intent == (partition.Position{}) {
			return p.intent
		}
		return partition.Position{Epoch: p.intent.Epoch, LSN: p.intent.LSN - depths[p]}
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
	for _, d := range g.described {
		version := Version(versionOf(d.write))
		switch {
		case d.refusal != nil:
			d.refusal.Details["version"] = version
		case version == "":
			tx.unversioned = append(tx.unversioned, d.result)
		default:
			d.result.Version = version
		}
	}
}
