package links

import (
	"context"
	"time"
)

const (
	// answerTimeout limits a ping and a dial. A link that has failed for that long is cut.
	answerTimeout = 2 * time.Second
	// missedAfter is the silence after which a node asks the others for the report of a server.
	missedAfter = time.Second
	// reportLasts is how long a server counts as running after its last report.
	reportLasts = 2 * time.Second
)

// link is what this node knows about another server. The lock of the [Monitor] guards its fields.
type link struct {
	server string
	stop   context.CancelFunc
	began  time.Time
	// isVisit is set while the server is no neighbor.
	isVisit bool
	// suspected wakes the check of the ports, and news the pings.
	suspected, news chan struct{} // one slot each

	history history
	// pingsFail and portsFail are when the first of the current failures began, or zero.
	pingsFail, portsFail time.Time
	// process is the ID of the one that has last answered a ping, at the time answered.
	process  string
	answered time.Time

	// report is the newest one of the server. It came from the server itself at the time heard,
	// or through another one at the time relayed.
	report         Report
	heard, relayed time.Time
	// summary is that of the last report from the server itself. isSummary is set if report came
	// from a directory, so that it has no measurements.
	summary   *Report
	isSummary bool
	// directory is that of a voter, which has last confirmed it at directoryHeard.
	directory      *directory
	directoryHeard time.Time
	// missed are the servers whose reports it has last asked for.
	missed []string
	// cutSince is since when the link has been cut although the server runs, or zero.
	cutSince time.Time
}

// useDirectory takes the report of the server from a directory, once its own has expired. Before that, the
// directory may still list a server that has failed.
func (l *link) useDirectory(listed *listing, now time.Time) {
	if now.Sub(l.heard) < reportLasts {
		return
	}
	if summary, confirmed := listed.find(l.server); !confirmed.IsZero() {
		l.report = summary
		l.isSummary = true
		l.relayed = confirmed
	}
}

// isNewVisit reports whether a visit is too young to say anything about the link.
func (l *link) isNewVisit(now time.Time) bool {
	return l.isVisit && now.Sub(l.began) < roundTripWindow
}

// quality returns the quality of the link.
func (l *link) quality(now time.Time) quality {
	if l.isNewVisit(now) {
		return quality{} // a single late ping would make it look slow
	}
	q := l.history.quality(now)
	q.server = l.server
	return q
}

// failsSince returns when the current failure of the link began, or zero if it works.
func (l *link) failsSince() time.Time { return earliest(l.pingsFail, l.portsFail) }

// isUnreachable reports whether the link has been failing for answerTimeout.
func (l *link) isUnreachable(now time.Time) bool {
	since := l.failsSince()
	return !since.IsZero() && now.Sub(since) >= answerTimeout
}

// observeCut returns how long the server has been unreachable although it runs.
func (l *link) observeCut(now time.Time) time.Duration {
	if !l.isUnreachable(now) || !l.runs(now) {
		l.cutSince = time.Time{}
		return 0
	}
	l.cutSince = earliest(l.cutSince, now)
	return now.Sub(l.cutSince)
}

// isHeard reports whether the server has recently sent its report itself.
func (l *link) isHeard(now time.Time) bool { return now.Sub(l.heard) < missedAfter }

// isSilent reports whether no report of the server has arrived recently, directly or through another one.
func (l *link) isSilent(now time.Time) bool {
	return !l.isHeard(now) && now.Sub(l.relayed) >= missedAfter
}

// runs reports whether the report of the server is current.
func (l *link) runs(now time.Time) bool {
	return now.Sub(l.heard) < reportLasts || now.Sub(l.relayed) < reportLasts
}

func signal(slot chan struct{}) {
	select {
	case slot <- struct{}{}:
	default:
	}
}

// earliest returns the earlier of two times, and ignores a zero one.
func earliest(a, b time.Time) time.Time {
	if a.IsZero() || !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
