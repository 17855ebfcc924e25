package command

import (
	"strconv"

	"github.com/skshohagmiah/clusterkit/internal/engine/partition"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// A version is a position in a log, and names one value of a key. So each member of a group that
// writes the key needs a position of its own. Such a key is always [Remote], and its lock has appended
// spare entries before its intent: see [State.Writers]. The last writer gets the position of the
// intent, and the others those before it.

// writers are the members that have written one key. last is the index of the last one.
type writers struct{ count, last int }

// write is what one member has written to a key. The first writer has the number 1.
type write struct {
	key    *entry
	writer int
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
func (g *group) noteWrite(e *entry) {
	w := g.writers[e]
	if w.count == 0 || w.last != g.current {
		w = writers{count: w.count + 1, last: g.current}
		g.writers[e] = w
	}
	g.written = append(g.written, writtenEffect{write: write{key: e, writer: w.count}, effect: len(g.outer.effects)})
}

// describe records that a result of the current member needs the version of a write of the group.
func (g *group) describe(r *api.Result, key []byte) {
	e := g.outer.entry(g.inner.space, key)
	w := write{key: e, writer: g.writers[e].count}
	if g.inner.entry(g.inner.space, key).set > 0 { // the member's own write, which is not counted yet
		w.writer++
	}
	g.described = append(g.described, describedWrite{write: w, result: r})
}

// describeRefusal does the same for a condition that has failed on the write of an earlier member.
func (g *group) describeRefusal(member *Plan, refusal *api.Error) {
	if version, named := refusal.Details["version"]; !named || version != "" {
		return
	}
	index, _ := strconv.Atoi(refusal.Details["command"]) // an only command is not named
	e := g.outer.entry(g.inner.space, member.Commands[index][1])
	if count := g.writers[e].count; count > 0 {
		g.described = append(g.described, describedWrite{write: write{key: e, writer: count}, refusal: refusal})
	}
}

// versionOf returns the version of a write, or zero if that is the position of the group's own entry.
func (g *group) versionOf(w write) partition.Position {
	remote := g.outer.remoteOf(w.key)
	if remote == nil {
		return partition.Position{}
	}
	version := remote.Version
	if later := g.writers[w.key].count - w.writer; later > 0 {
		version.LSN -= uint64(later)
	}
	return version
}

// assignVersions gives versions to the effects and the results, after the last member.
func (g *group) assignVersions() {
	tx := g.outer
	for _, w := range g.written {
		tx.effects[w.effect].Version = g.versionOf(w.write)
	}
	for i, e := range tx.effects {
		if e.Version == (partition.Position{}) && len(tx.expired) > 0 { // an expiry comes before all writes
			tx.effects[i].Version = g.versionOf(write{key: tx.storedEntry(e.Key), writer: 1})
		}
	}
	for _, d := range g.described {
		version := Version(g.versionOf(d.write))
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
