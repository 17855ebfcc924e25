package pubsub

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A node can die between the commit of a request and its messages. So it announces the channels first.

const (
	// prefixBytes is how much of a channel is announced. Programs end the names of their channels with IDs, and
	// only the first request with a prefix waits for the other nodes.
	prefixBytes = 8
	// maxPrefixes is the number of prefixes from which a node announces all channels.
	maxPrefixes = 256
	// announcedFor is how long a prefix stays announced after its last request. It only saves round trips.
	announcedFor = time.Minute
)

// prefixes stands for the channels that begin with one of them.
type prefixes [][]byte

// anyChannel has all channels.
var anyChannel = prefixes{{}}

// concern reports whether a subscription may match one of the channels.
func (ps prefixes) concern(kind Kind, name []byte) bool {
	if kind == Pattern {
		name = []byte(keyspace.LiteralPrefix(name))
	}
	return slices.ContainsFunc(ps, func(prefix []byte) bool {
		return bytes.HasPrefix(name, prefix) || kind == Pattern && bytes.HasPrefix(prefix, name)
	})
}

// areAll reports whether the prefixes stand for all channels.
func (ps prefixes) areAll() bool {
	return slices.ContainsFunc(ps, func(prefix []byte) bool { return len(prefix) == 0 })
}

// with returns the prefixes of both lists.
func (ps prefixes) with(others prefixes) prefixes {
	both := slices.Concat(ps, others)
	slices.SortFunc(both, bytes.Compare)
	both = slices.CompactFunc(both, bytes.Equal)
	if len(both) > maxPrefixes {
		return anyChannel
	}
	return both
}

// announcement has the channels on which the requests of a node may still publish.
type announcement struct {
	// Number rises with each change in one process.
	Number   uint64   `json:"number"`
	Channels prefixes `json:"channels"`
	// LostAt is the last Number at which such a request has had an unknown outcome, or 0.
	LostAt uint64 `json:"lost_at"`
	// Revoked ends the permits of those requests.
	Revoked message.Revocation `json:"revoked,omitzero"`
}

// announced is the state behind the announcements of this node. The lock of the links guards it.
//
// Invariant: a prefix is announced while a request that may publish on it is under way or in doubt.
type announced struct {
	number uint64
	// lostAt is the number of the last unknown outcome, and fencedAt that of the last progress of its fence.
	lostAt, fencedAt uint64
	revoked          message.Revocation

	byPrefix map[string]*announcedPrefix
	// ofCaller has the prefixes of each caller between [Broker.Announce] and [Broker.EndRequests].
	ofCaller map[*route.Caller][]*announcedPrefix
}

// announcedPrefix says why a prefix is announced.
type announcedPrefix struct {
	// callers is the number of callers with requests that may publish on the prefix.
	callers int
	// inDoubt is set from an unknown outcome until its fence is complete.
	inDoubt bool
	// until is the time at which the prefix expires without these reasons.
	until time.Time
}

func newAnnounced() announced {
	return announced{byPrefix: map[string]*announcedPrefix{}, ofCaller: map[*route.Caller][]*announcedPrefix{}}
}

// current drops the expired prefixes, and returns the others.
func (a *announced) current(now time.Time) announcement {
	before := len(a.byPrefix)
	maps.DeleteFunc(a.byPrefix, func(_ string, p *announcedPrefix) bool {
		return p.callers == 0 && !p.inDoubt && now.After(p.until)
	})
	if len(a.byPrefix) < before {
		a.number++
	}
	all := announcement{Number: a.number, LostAt: a.lostAt, Revoked: a.revoked}
	for prefix := range a.byPrefix {
		all.Channels = append(all.Channels, []byte(prefix))
	}
	return all
}

// add announces a channel for a caller, and reports whether the announcement has changed.
func (a *announced) add(caller *route.Caller, channel []byte) (changed bool) {
	prefix := string(channel[:min(len(channel), prefixBytes)])
	if a.byPrefix[prefix] == nil && len(a.byPrefix) >= maxPrefixes {
		prefix = ""
	}
	p := a.byPrefix[prefix]
	if p == nil {
		p = new(announcedPrefix)
		a.byPrefix[prefix] = p
		a.number++
		changed = true
	}
	if !slices.Contains(a.ofCaller[caller], p) {
		a.ofCaller[caller] = append(a.ofCaller[caller], p)
		p.callers++
	}
	return changed
}

// Announce must return nil before a request starts that may publish on some channels after its commit. An
// empty name stands for all channels. The error is that of [Broker.AwaitAvailable], or of the caller's context.
// Even then, the caller must call [Broker.EndRequests] later.
func (b *Broker) Announce(caller *route.Caller, channels ...[]byte) error {
	caller.NeedsPermit = true
	b.links.announce(caller, channels)
	if err := b.links.inform(caller); err != nil {
		return err
	}
	return b.AwaitAvailable(caller)
}

func (ls *links) announce(caller *route.Caller, channels [][]byte) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, channel := range channels {
		if changed := ls.announced.add(caller, channel); changed {
			ls.changeReports()
		}
	}
}

// EndRequests says that all requests of a caller have ended, and have published their messages or reported
// their loss. It does nothing unless the caller has announced channels.
func (b *Broker) EndRequests(caller *route.Caller) {
	if !caller.NeedsPermit {
		return
	}
	caller.NeedsPermit = false
	until := time.Now().Add(announcedFor)
	b.links.mu.Lock()
	defer b.links.mu.Unlock()
	for _, p := range b.links.announced.ofCaller[caller] {
		p.callers--
		p.until = until
	}
	delete(b.links.announced.ofCaller, caller)
}

// changeReports records that the reports for all nodes have changed. The caller holds the lock.
func (ls *links) changeReports() {
	for _, l := range ls.byNode { // a node with subscribers has made its link by calling
		l.promise.change()
	}
}

// ReportLoss puts the announced channels in [doubt] on all nodes. The caller has a request that may have
// committed or may still commit, and whose messages it therefore can neither send nor drop. ReportLoss does
// nothing unless the caller has announced channels.
func (b *Broker) ReportLoss(caller *route.Caller) {
	if !caller.NeedsPermit || b.core.Cluster.Map() == nil {
		return
	}
	b.mu.Lock()
	revoked := b.core.Router.NewRound()
	lost := b.links.markLost(revoked)
	b.beginDoubt(&doubt{node: b.core.ID, why: reasonLoss, channels: lost, revoked: revoked})
	b.mu.Unlock()
	_ = b.links.inform(caller) // the other nodes also ask for reports
}

// markLost records a loss on the announced channels, and returns them.
func (ls *links) markLost(revoked message.Revocation) prefixes {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	a := &ls.announced
	lost := a.current(time.Now()).Channels
	for _, p := range a.byPrefix { // a node that begins to listen later must learn of them too
		p.inDoubt = true
	}
	a.number++
	a.lostAt = a.number
	a.revoked = revoked
	ls.changeReports()
	return lost
}

// markFenced records that more partitions have passed the fence for the last loss.
func (ls *links) markFenced(complete bool) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	a := &ls.announced
	a.number++
	a.fencedAt = a.number
	for _, p := range a.byPrefix {
		if p.inDoubt && complete {
			p.inDoubt = false
			p.until = time.Now().Add(announcedFor)
		}
	}
}
