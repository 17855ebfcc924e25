package links

import (
	"cmp"
	"slices"
	"time"
)

const (
	// The round trip of a link is the shortest one within roundTripWindow, which a single stall does
	// not change. Without the stalls, it is too long from twice the usual one plus delayMargin.
	roundTripWindow = 3 * time.Second
	delayMargin     = 20 * time.Millisecond

	// TCP hides a lost packet as a delay of 200 ms or more. So a ping counts as lost if it takes
	// lostAfter longer than the round trip.
	lostAfter  = 150 * time.Millisecond
	lossWindow = 10 * time.Second
	// minStall is the shortest stall that excuses such a delay.
	minStall = lostAfter / 2
	// A link loses packets if at least minLost pings in lossWindow are lost, and their share is
	// lossFactor times the usual one. It has recovered below fewLost.
	minLost    = 8
	fewLost    = 2
	lossFactor = 5
)

// ping is one that was answered.
type ping struct {
	answered time.Time
	took     time.Duration
	// stall is how long the two processes together may have waited for a processor meanwhile.
	stall time.Duration
	lost  bool
}

// history has the pings of one link within lossWindow, oldest first.
type history []ping

// add records a ping. After a long stall, its delay says nothing about the link.
func (h history) add(now time.Time, took, stall time.Duration) history {
	h = h.since(now.Add(-lossWindow))
	before := h.quality(now)
	lost := stall < minStall && before.known && took >= before.roundTrip+lostAfter
	return append(h, ping{answered: now, took: took, stall: stall, lost: lost})
}

func (h history) since(t time.Time) history {
	for len(h) > 0 && h[0].answered.Before(t) {
		h = h[1:]
	}
	return h
}

// quality summarizes the recent pings of a link.
type quality struct {
	server string
	// known is false if no ping was answered within roundTripWindow.
	known     bool
	roundTrip time.Duration
	// stall is the shortest one within roundTripWindow. It may be a part of every round trip.
	stall     time.Duration
	lost      int
	lostShare float64
}

func (h history) quality(now time.Time) (q quality) {
	h = h.since(now.Add(-lossWindow))
	recent := h.since(now.Add(-roundTripWindow))
	if len(recent) == 0 {
		return q
	}
	q.known = true
	q.roundTrip = slices.MinFunc(recent, func(a, b ping) int { return cmp.Compare(a.took, b.took) }).took
	q.stall = slices.MinFunc(recent, func(a, b ping) int { return cmp.Compare(a.stall, b.stall) }).stall
	for _, p := range h {
		if p.lost {
			q.lost++
		}
	}
	q.lostShare = float64(q.lost) / float64(len(h))
	return q
}

// findSlow compares the known links of a node with each other, so that equal delay or loss on all
// of them finds nothing. before is the node's last report: a slow link stays so at half of the limits.
func findSlow(links []quality, before Report) (slow []SlowLink, lossy bool) {
	if len(links) == 0 {
		return nil, false
	}
	usualTrip := median(links, func(q quality) time.Duration { return q.roundTrip })
	usualShare := median(links, func(q quality) float64 { return q.lostShare })
	for _, q := range links {
		extraTrip := usualTrip + delayMargin
		lostLimit, shareLimit := minLost, lossFactor*usualShare
		reported, wasSlow := before.slowLink(q.server)
		if wasSlow {
			extraTrip /= 2
			lostLimit, shareLimit = fewLost, shareLimit/2
		}
		delays := q.roundTrip-q.stall >= usualTrip+extraTrip
		loses := q.lost >= lostLimit && q.lostShare >= shareLimit
		if !delays && !loses {
			continue
		}
		measured := SlowLink{Server: q.server, RoundTrip: q.roundTrip, Usual: usualTrip, Loses: loses}
		if wasSlow && reported.resembles(measured) {
			measured = reported // a report that changes must be sent again
		}
		slow = append(slow, measured)
	}
	return slow, median(links, func(q quality) int { return q.lost }) >= fewLost
}

// resembles reports whether two descriptions of a link differ only by jitter.
func (l SlowLink) resembles(other SlowLink) bool {
	isClose := func(a, b time.Duration) bool { return (a - b).Abs() <= a/50+time.Millisecond }
	return l.Loses == other.Loses && isClose(l.RoundTrip, other.RoundTrip) && isClose(l.Usual, other.Usual)
}

// median returns the middle value, or the lower of two.
func median[T cmp.Ordered](links []quality, value func(quality) T) T {
	values := make([]T, len(links))
	for i, q := range links {
		values[i] = value(q)
	}
	slices.Sort(values)
	return values[(len(values)-1)/2]
}
