package pubsub

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// A transaction or a script publishes its messages only after its commit, and its node can die between
// the two. So before such a request starts, the node tells the other nodes on which channels it may
// publish: see [announcement].

const (
	// prefixBytes is how many bytes of a channel's name a node announces (see [announcement]). A
	// request has to wait for the other nodes only if its prefix is not announced yet. Programs often
	// end their channels with IDs, as in "results:4711", so with whole names nearly every request
	// would wait.
	prefixBytes = 8
	// maxPrefixes limits the length of a list of channel prefixes. Further channels are replaced by
	// the empty prefix, which stands for all channels.
	maxPrefixes = 256
	// announcedFor is how long a node keeps announcing a prefix after the last request that could
	// publish on it. The next such request then need not wait for the other nodes. Safety does not
	// depend on this time.
	announcedFor = time.Minute
)

// prefixes is a set of channels: all whose names begin with one of these prefixes.
type prefixes [][]byte

// anyChannel is the set of all channels, because each name begins with the empty prefix.
var anyChannel = prefixes{{}}

// concern reports whether a subscription to this channel or pattern may receive messages on a channel
// of the set. For example, the prefix "results:" concerns the channel "results:1" and the pattern
// "res*", but not "jobs*".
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

// with returns the union of two sets of channels. If that has more than [maxPrefixes] prefixes, it
// returns the set of all channels.
func (ps prefixes) with(others prefixes) prefixes {
	both := slices.Concat(ps, others)
	slices.SortFunc(both, bytes.Compare)
	both = slices.CompactFunc(both, bytes.Equal)
	if len(both) > maxPrefixes {
		return anyChannel
	}
	return both
}

// announcement tells other nodes on which channels this node's transactions and scripts may publish
// after their commits. It is part of each [report]. If this node dies between a commit and its
// message, the message is lost. The other nodes cannot tell, so they disconnect the subscribers that
// may have missed one, and the announcement says which these are.
//
// For example, before it runs MULTI, SET, "PUBLISH results:4711 done",
// EXEC, a node announces the prefix "results:". If it then dies, the subscribers of "chat" stay
// connected.
type announcement struct {
	// Number rises whenever the announcement changes, so that a receiver can ignore an older one. It
	// starts again when the node restarts.
	Number   uint64   `json:"number"`
	Channels prefixes `json:"channels"`
	// LostAt is the value that Number got when a request that may publish last ended with an unknown
	// outcome, or 0 if none has. No node sends the messages of such a request. For example, a receiver
	// knows announcement 5, and gets number 8 with LostAt 7. That loss is new to it, so it disconnects
	// the subscribers of Channels.
	LostAt uint64 `json:"lost_at"`
	// Revoked cancels the requests that this node had sent up to that unknown outcome (see
	// [message.Permit]). A primary that has received it refuses them. So if the request is still on its
	// way, it cannot commit later, when no node would send its messages.
	Revoked message.Revocation `json:"revoked,omitzero"`
}

// announced is the state from which this node builds its [announcement]. [links.mu] guards it.
//
// Invariant: a prefix is announced while a request that may publish on it is running. If that request
// ends with an unknown outcome, the prefix stays announced until the request can no longer commit.
type announced struct {
	number uint64
	// lostAt is [announcement.LostAt], the value that number got at the last unknown outcome.
	lostAt  uint64
	revoked message.Revocation

	byPrefix map[string]*announcedPrefix
	// ofCaller has the prefixes that each connection has announced with [Broker.Announce], until it
	// calls [Broker.EndRequests].
	ofCaller map[*route.Caller][]*announcedPrefix
}

// announcedPrefix has the reasons for which a prefix of channels is still in this node's
// [announcement].
type announcedPrefix struct {
	// callers is the number of connections with a running request that may publish on a channel with
	// this prefix.
	callers int
	// inDoubt is set when a request that may publish has an unknown outcome. It is cleared when a
	// [fence] has proved that the request can no longer commit.
	inDoubt bool
	// until is when the prefix is dropped, provided that callers is 0 and inDoubt is not set.
	until time.Time
}

func newAnnounced() announced {
	return announced{byPrefix: map[string]*announcedPrefix{}, ofCaller: map[*route.Caller][]*announcedPrefix{}}
}

// current drops the expired prefixes, and returns the [announcement] with the remaining ones.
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

// add records that a caller's request may publish on a channel. It reports whether that has added a
// prefix, which the other nodes do not know yet.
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

// Announce tells all nodes with subscribers that the caller's next request may publish on some
// channels after its commit. An empty name stands for all channels. If this node dies before it has
// sent the messages, those nodes then know which subscribers to disconnect.
//
// The caller may start the request only if Announce returns nil. The error is that of
// [Broker.AwaitAvailable], or of the caller's context. In either case, the caller must call
// [Broker.EndRequests] later.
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

// EndRequests records that the caller has no request left that may publish. Each has ended, and has
// either published its messages or called [Broker.ReportLoss]. The channels that the caller has passed
// to [Broker.Announce] can then expire. EndRequests does nothing if there are none.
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

// changeReports records that the [report] which each other node last got from this one is outdated.
// The caller holds ls.mu.
func (ls *links) changeReports() {
	// Asking for a [report] creates the [link], so each node that has a report is in byNode.
	for _, l := range ls.byNode {
		l.promise.change()
	}
}

// ReportLoss handles a request that may publish, and whose outcome is unknown. The request may have
// committed, or may still commit, so its messages can be neither sent nor dropped. Instead, all nodes
// disconnect the subscribers of the channels that this node has announced, and begin a [doubt] for
// later ones. ReportLoss does nothing unless the caller has called [Broker.Announce].
func (b *Broker) ReportLoss(caller *route.Caller) {
	if !caller.NeedsPermit || b.core.Cluster.Map() == nil {
		return
	}
	b.mu.Lock()
	revoked := b.core.Router.NewRound()
	lost := b.links.markLost(revoked)
	b.beginDoubt(&doubt{node: b.core.ID, why: reasonLoss, channels: lost, revoked: revoked})
	b.mu.Unlock()
	_ = b.links.inform(caller) // if this fails, the other nodes learn it from the next report that they ask for
}

// markLost adds an unknown outcome to this node's [announcement], with the revocation that keeps the
// request out of the logs. It returns the channels on which messages may be lost, which are all the
// announced ones.
func (ls *links) markLost(revoked message.Revocation) prefixes {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	a := &ls.announced
	lost := a.current(time.Now()).Channels
	// The prefixes must not expire while the request can still commit, because a node that gets its
	// first subscriber later must learn of them too.
	for _, p := range a.byPrefix {
		p.inDoubt = true
	}
	a.number++
	a.lostAt = a.number
	a.revoked = revoked
	ls.changeReports()
	return lost
}

// markFenced records that the [fence] for this node's last unknown outcome is complete. The request can
// then no longer commit, so its channels may expire from the [announcement].
func (ls *links) markFenced() {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, p := range ls.announced.byPrefix {
		if p.inDoubt {
			p.inDoubt = false
			p.until = time.Now().Add(announcedFor)
		}
	}
}
