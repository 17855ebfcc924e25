package links

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	// A node pings over each link every calmPings, or every alertPings after a ping was lost: only
	// many pings show a loss of a few percent. Links without a loss wait that long for each
	// linksPerPause of the cluster's other servers, up to rarePings.
	calmPings     = 250 * time.Millisecond
	alertPings    = 50 * time.Millisecond
	rarePings     = 750 * time.Millisecond
	linksPerPause = 4
	// retryPause follows an attempt that has failed at once.
	retryPause = 500 * time.Millisecond
)

// keepPinging pings a server until the context ends.
func (m *Monitor) keepPinging(ctx context.Context, l *link) {
	for ctx.Err() == nil {
		began := m.pingOverNewConn(ctx, l)
		m.pingFailed(l, began)
		_ = sleep.For(ctx, retryPause-time.Since(began))
	}
}

// pingOverNewConn pings until that fails. It returns when the failed attempt began.
func (m *Monitor) pingOverNewConn(ctx context.Context, l *link) time.Time {
	began := time.Now()
	conn, err := m.connect(ctx, l.server)
	if err != nil {
		return began
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for {
		began = time.Now()
		_ = conn.SetDeadline(began.Add(answerTimeout)) // a broken connection fails below
		if err := conn.send(m.pingFor(l.server)); err != nil {
			return began
		}
		answer, err := conn.receive()
		if err != nil {
			return began
		}
		period := m.pingAnswered(l, answer, began)
		select {
		case <-time.After(untilBeat(time.Now(), period)):
		case <-l.news:
		case <-ctx.Done():
			return began
		}
	}
}

// awaitBeat waits until the time of day is a multiple of the period. So all links of a node, and
// often all nodes, act at the same moment. Waking a thread costs more than a ping.
func awaitBeat(ctx context.Context, period time.Duration) {
	_ = sleep.For(ctx, untilBeat(time.Now(), period))
}

func untilBeat(now time.Time, period time.Duration) time.Duration {
	return now.Truncate(period).Add(period).Sub(now)
}

func (m *Monitor) connect(ctx context.Context, server string) (*pingConn, error) {
	conn, err := m.node.Connect(ctx, server)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if _, err := pings.Open(ctx, conn, "node", nil); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return newPingConn(conn), nil
}

// pingAnswered records an answer, and returns the period of the next ping.
func (m *Monitor) pingAnswered(l *link, answer message, began time.Time) time.Duration {
	now := time.Now()
	stall := answer.Stall + m.stalls.longest(now)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.record(answer, now)
	l.history = l.history.add(now, now.Sub(began), stall)
	l.pingsFail = time.Time{}
	l.process = answer.Process
	l.answered = now

	pauses := time.Duration(max(1, m.others/linksPerPause))
	switch {
	case l.history.quality(now).lost > 0:
		return alertPings
	case m.alert:
		return min(pauses*alertPings, rarePings)
	default:
		return min(pauses*calmPings, rarePings)
	}
}

func (m *Monitor) pingFailed(l *link, began time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	l.pingsFail = earliest(l.pingsFail, began)
	if time.Since(began) >= answerTimeout {
		signal(l.suspected)
	}
}

// ServeHTTP answers the pings of another node, until its connection ends.
func (m *Monitor) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !pings.Requested(r) || !m.beginAnswering() {
		http.Error(w, "this call is for the pings between running nodes", http.StatusBadRequest)
		return
	}
	defer m.answering.Done()
	hijacked, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		return
	}
	defer hijacked.Close()
	if pings.Confirm(hijacked, nil) != nil {
		return
	}
	conn := newPingConn(hijacked)
	for m.answer(conn) == nil {
	}
}

func (m *Monitor) beginAnswering() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if !m.closed {
		m.answering.Add(1)
	}
	return !m.closed
}

// answer waits for one ping, and answers it.
func (m *Monitor) answer(conn *pingConn) error {
	_ = conn.SetDeadline(time.Now().Add(5 * answerTimeout)) // a broken connection fails below
	ping, err := conn.receive()
	if err != nil {
		return err
	}
	m.mu.Lock()
	m.record(ping, time.Now())
	m.mu.Unlock()
	return conn.send(m.messageFor(ping.Server))
}

// record keeps the reports of a message, for known servers. The caller holds the lock.
func (m *Monitor) record(received message, now time.Time) {
	if l := m.links[received.Server]; l != nil {
		l.report = received.Report
		l.heard = now
		l.missed = received.Missed
		l.isSummary = false
		if !received.Unchanged || l.summary == nil {
			l.summary = keptIfEqual(l.summary, received.summary())
		}
		if received.directory != nil {
			l.directory = received.directory
			l.directoryHeard = now
		}
	}
	for _, report := range received.Relayed {
		if l := m.links[report.Server]; l != nil && !l.isHeard(now) {
			l.report = report
			l.isSummary = false
			l.relayed = now
		}
	}
}

// pingFor returns the next ping for a server.
func (m *Monitor) pingFor(server string) message {
	ping := m.messageFor(server)
	ping.directory = m.State().directory
	return ping
}

// messageFor returns what pings and answers for a server have in common.
func (m *Monitor) messageFor(server string) message {
	now := time.Now()
	state := m.State()
	next := message{Report: state.own, Process: m.node.Process, Stall: m.stalls.longest(now), findings: state.findings}
	if state.findings != nil {
		return next // the directories of the voters replace relays
	}
	next.Missed = state.missed
	m.mu.Lock()
	defer m.mu.Unlock()
	receiver := m.links[server]
	if receiver == nil {
		return next
	}
	for _, missed := range receiver.missed {
		if l := m.links[missed]; l != nil && l.isHeard(now) && len(next.Relayed) < len(m.links) {
			next.Relayed = append(next.Relayed, l.report)
		}
	}
	return next
}
