package links

import (
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

// In a large cluster, only the voters hear all servers. So each voter passes a directory of them on with its
// pings. A connection carries only the changes of the directory, and a lasting fault costs no traffic.

// directory has the summaries of the servers that a voter hears, by their short names. It is immutable. A
// summary keeps its address while it is unchanged.
type directory struct{ summaries map[string]*Report }

// summary returns the part of a report that all nodes need. It leaves out the measurements, which change all
// the time, and the verdicts about other nodes, which all reports would repeat. It has short names.
func (r Report) summary() *Report {
	node := raftnode.NodeIDOf(r.Server)
	var own []degraded.Verdict
	for _, verdict := range r.Health.Verdicts {
		if verdict.Node == node {
			own = append(own, verdict)
		}
	}
	r.Health = degraded.Report{Verdicts: own}
	return new(r.renamed(shortName))
}

// shortName returns eight characters that stand for a server. Most of a directory are names, and a Raft ID
// is five times as long.
func shortName(server string) string {
	hash := binary.BigEndian.AppendUint64(nil, xxhash.Sum64String(server))
	return base64.RawURLEncoding.EncodeToString(hash[:6])
}

// renamed returns a copy of the report with other names for all servers.
func (r Report) renamed(rename func(string) string) Report {
	renameAll := func(names []string) (renamed []string) {
		for _, name := range names {
			renamed = append(renamed, rename(name))
		}
		return renamed
	}
	r.Server = rename(r.Server)
	r.Unreachable = renameAll(r.Unreachable)
	r.Unresolved = renameAll(r.Unresolved)
	r.Slow = slices.Clone(r.Slow)
	for i := range r.Slow {
		r.Slow[i].Server = rename(r.Slow[i].Server)
	}
	return r
}

// keptIfEqual returns before if next has the same content, and otherwise next.
func keptIfEqual(before, next *Report) *Report {
	if reflect.DeepEqual(before, next) {
		return before
	}
	return next
}

// directoryOf returns the directory of a voter with these links. It returns before if nothing has changed.
func directoryOf(links map[string]*link, before *directory, now time.Time) *directory {
	summaries := make(map[string]*Report, len(links))
	for _, l := range links {
		if l.isHeard(now) {
			summaries[l.summary.Server] = l.summary
		}
	}
	if before != nil && maps.Equal(before.summaries, summaries) {
		return before
	}
	return &directory{summaries: summaries}
}

// listing is what a node knows from the directories of the voters that it hears.
type listing struct {
	// voters are the links with directories, the most recently confirmed first.
	voters []*link
	// servers has the Raft IDs by their short names, and shortNames the reverse.
	servers, shortNames map[string]string
}

// refresh brings the listing up to date.
func (g *listing) refresh(links map[string]*link, servers []string, now time.Time) {
	g.voters = nil
	for _, l := range links {
		if l.directory != nil && now.Sub(l.directoryHeard) < missedAfter {
			g.voters = append(g.voters, l)
		}
	}
	slices.SortFunc(g.voters, func(a, b *link) int { return b.directoryHeard.Compare(a.directoryHeard) })
	if !slices.ContainsFunc(servers, func(server string) bool { return g.shortNames[server] == "" }) {
		return
	}
	g.servers = map[string]string{}
	g.shortNames = map[string]string{}
	for _, server := range servers {
		name := shortName(server)
		g.servers[name] = server
		g.shortNames[server] = name
	}
}

// find returns the summary of a server with Raft IDs, and when a voter has last confirmed it. That time is
// zero if no directory has the server.
func (g *listing) find(server string) (summary Report, confirmed time.Time) {
	for _, voter := range g.voters {
		if found := voter.directory.summaries[g.shortNames[server]]; found != nil {
			return found.renamed(func(name string) string { return cmp.Or(g.servers[name], name) }), voter.directoryHeard
		}
	}
	return Report{}, time.Time{}
}

// directoryUpdate turns the directory that a connection has carried so far into the next one.
type directoryUpdate struct {
	Changed []*Report `json:"changed,omitempty"`
	Gone    []string  `json:"gone,omitempty"`
}

// maxUpdateServers limits how often an update names a server, so that it fits into a message.
const maxUpdateServers = 2000

// updateTo returns the next update, and the directory after it. That is goal, unless more updates are needed.
// d may be nil.
func (d *directory) updateTo(goal *directory) (*directoryUpdate, *directory) {
	update := new(directoryUpdate)
	if d == goal {
		return update, goal
	}
	var known map[string]*Report
	if d != nil {
		known = d.summaries
	}
	for server := range known {
		if goal.summaries[server] == nil {
			update.Gone = append(update.Gone, server)
		}
	}
	named := len(update.Gone)
	for server, summary := range goal.summaries {
		if known[server] == summary {
			continue
		}
		if named >= maxUpdateServers {
			return update, d.with(update)
		}
		update.Changed = append(update.Changed, summary)
		named += 1 + len(summary.Unreachable) + len(summary.Unresolved) + len(summary.Slow)
	}
	return update, goal
}

// with returns the directory after an update. d may be nil.
func (d *directory) with(update *directoryUpdate) *directory {
	if d != nil && len(update.Changed)+len(update.Gone) == 0 {
		return d
	}
	summaries := map[string]*Report{}
	if d != nil {
		summaries = maps.Clone(d.summaries)
	}
	for _, server := range update.Gone {
		delete(summaries, server)
	}
	for _, summary := range update.Changed {
		if summary != nil {
			summaries[summary.Server] = summary
		}
	}
	return &directory{summaries: summaries}
}
