package pubsub

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/keyspace"
)

// A node can die between the commit of a request and its messages. So it announces the channels first.

const (
	// prefixBytes is how much of a channel is announced. Programs end the names of their channels with IDs, and
	// only the first request with a prefix waits for the other nodes.
	prefixBytes = 8
	// maxPrefixes is the number of prefixes from which a node announces all channels.
	maxPrefixes = 256
	// announcedFor is how long a prefix stays announced after the timeout of its last request.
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

// announcement has the channels on which the requests of a node may still publish.
type announcement struct {
	// Number rises with each change in one process.
	Number   uint64   `json:"number"`
	Channels prefixes `json:"channels"`
	// LostAt is the last Number at which such a request has had an unknown outcome, or 0.
	LostAt uint64 `json:"lost_at"`
}

// announced is the state behind the announcements of this node. The lock of the links guards it.
type announced struct {
	number, lostAt uint64
	// until has the time at which each prefix expires.
	until map[string]time.Time
}

// current drops the expired prefixes, and returns the others.
func (a *announced) current(now time.Time) announcement {
	before := len(a.until)
	maps.DeleteFunc(a.until, func(_ string, until time.Time) bool { return now.After(until) })
	if len(a.until) < before {
		a.number++
	}
	all := announcement{Number: a.number, LostAt: a.lostAt}
	for prefix := range a.until {
		all.Channels = append(all.Channels, []byte(prefix))
	}
	return all
}

// add announces a channel, and reports whether the announcement has changed.
func (a *announced) add(channel []byte, until time.Time) (changed bool) {
	prefix := string(channel[:min(len(channel), prefixBytes)])
	if _, known := a.until[prefix]; !known && len(a.until) >= maxPrefixes {
		prefix = ""
	}
	earlier, known := a.until[prefix]
	if until.After(earlier) {
		a.until[prefix] = until
	}
	if !known {
		a.number++
	}
	return !known
}

// Announce must return nil before a request starts that may publish on some channels after its commit. An
// empty name stands for all channels. The error is that of [Broker.AwaitAvailable], or of the caller's context.
func (b *Broker) Announce(caller *route.Caller, channels ...[]byte) error {
	b.links.announce(channels, time.Now().Add(caller.Timeout+announcedFor))
	if err := b.links.inform(caller); err != nil {
		return err
	}
	return b.AwaitAvailable(caller)
}

func (ls *links) announce(channels [][]byte, until time.Time) {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	for _, channel := range channels {
		if changed := ls.announced.add(channel, until); changed {
			ls.changeReports()
		}
	}
}

// changeReports records that the reports for all nodes have changed. The caller holds the lock.
func (ls *links) changeReports() {
	for _, l := range ls.byNode { // a node with subscribers has made its link by calling
		l.promise.change()
	}
}

// ReportLoss disconnects the subscribers of the announced channels on all nodes. The caller has a request
// that may have committed, and whose messages it therefore can neither send nor drop.
func (b *Broker) ReportLoss(caller *route.Caller) {
	lost := b.links.markLost()
	if len(lost) == 0 {
		return
	}
	b.mu.Lock()
	b.disconnectFrom(lost, reasonLoss, b.core.ID)
	b.mu.Unlock()
	_ = b.links.inform(caller) // the other nodes also ask for reports
}

// markLost records a loss on the announced channels, and returns them.
func (ls *links) markLost() prefixes {
	ls.mu.Lock()
	defer ls.mu.Unlock()
	a := &ls.announced
	now := time.Now()
	lost := a.current(now).Channels
	if len(lost) == 0 {
		return nil
	}
	for _, prefix := range lost { // each report that tells of the loss must name them
		a.add(prefix, now.Add(announcedFor))
	}
	a.number++
	a.lostAt = a.number
	ls.changeReports()
	return lost
}
