package clients

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	// costPerByte converts traffic into time, so that one number ranks the clients: 100 MB count as one second.
	costPerByte = 10 * time.Nanosecond
	// A connection stands out if it has at least the cost of its client, divided by standsOutDivisor.
	standsOutDivisor = 10
	// maxSettled limits the clients that a node remembers between two calls of [Monitor.TakeUsage]. Only a client
	// that keeps changing its name reaches it.
	maxSettled = 4096
)

// Usage is what some requests have cost. Nodes exchange it as JSON.
type Usage struct {
	Requests int64 `json:"requests"`
	// Scanned counts the keys that scans have read. Received and Sent are bytes.
	Scanned  int64 `json:"scanned"`
	Received int64 `json:"received"`
	Sent     int64 `json:"sent"`
	// Work is the time of the requests without their waits. A client that is slowed down by another has little.
	Work time.Duration `json:"work"`
	// Op is the operation with more than half of the work, if there is one. Lead is by how much it is ahead
	// in this majority vote, which needs no memory for the other operations.
	Op   string        `json:"op"`
	Lead time.Duration `json:"lead"`
}

// addRequest counts one request, without its traffic.
func (u *Usage) addRequest(op string, work time.Duration) {
	work = max(work, 0)
	u.Requests++
	u.Work += work
	u.vote(op, work+1)
}

// Add adds other usage.
func (u *Usage) Add(other Usage) {
	u.Requests += other.Requests
	u.Scanned += other.Scanned
	u.Received += other.Received
	u.Sent += other.Sent
	u.Work += other.Work
	u.vote(other.Op, other.Lead)
}

// vote adds the lead of an operation to the majority vote.
func (u *Usage) vote(op string, lead time.Duration) {
	switch {
	case op == u.Op:
		u.Lead += lead
	case lead > u.Lead:
		u.Op = op
		u.Lead = lead - u.Lead
	default:
		u.Lead -= lead
	}
}

// Scale multiplies the usage by a factor.
func (u *Usage) Scale(factor float64) {
	scale := func(n int64) int64 { return int64(math.Round(float64(n) * factor)) }
	u.Requests = scale(u.Requests)
	u.Scanned = scale(u.Scanned)
	u.Received = scale(u.Received)
	u.Sent = scale(u.Sent)
	u.Work = time.Duration(scale(int64(u.Work)))
}

// Cost returns the number by which clients are ranked.
func (u *Usage) Cost() time.Duration { return u.Work + time.Duration(u.Received+u.Sent)*costPerByte }

// Row is the usage of one or more connections.
type Row struct {
	Usage
	Connections int `json:"connections"`
}

// Tally has the usage of connections by sender. The address of a sender is a host if its row has merged connections.
type Tally map[api.Sender]Row

// Add counts the usage of further connections.
func (t Tally) Add(sender api.Sender, row Row) {
	sum := t[sender]
	sum.Add(row.Usage)
	sum.Connections += row.Connections
	t[sender] = sum
}

// AddLater counts the usage of a later period, in which the connections were probably the same.
func (t Tally) AddLater(later Tally) {
	for sender, row := range later {
		row.Connections = max(0, row.Connections-t[sender].Connections)
		t.Add(sender, row)
	}
}

// ByClient merges the connections with the same host, API, user and name, except those that stand out. So a pool
// of 100 connections is one row, while a runaway connection is told apart from its neighbors on the same host.
func (t Tally) ByClient() Tally {
	costs := map[api.Sender]time.Duration{}
	for sender, row := range t {
		costs[onHost(sender)] += row.Cost()
	}
	merged := Tally{}
	for sender, row := range t {
		if row.Cost() < costs[onHost(sender)]/standsOutDivisor {
			sender = onHost(sender)
		}
		merged.Add(sender, row)
	}
	return merged
}

func onHost(sender api.Sender) api.Sender {
	sender.Address = hostOf(sender.Address)
	return sender
}

// Ranking returns the senders, the most expensive first.
func (t Tally) Ranking() []api.Sender {
	return slices.SortedFunc(maps.Keys(t), func(a, b api.Sender) int {
		rowA, rowB := t[a], t[b]
		return cmp.Or(cmp.Compare(rowB.Cost(), rowA.Cost()), cmp.Compare(a.Address, b.Address))
	})
}

// Limit returns a tally with at most some rows. It first merges connections, and then drops the cheapest clients.
func (t Tally) Limit(rows int) Tally {
	if len(t) <= rows {
		return t
	}
	merged := t.ByClient()
	ranking := merged.Ranking()
	for _, sender := range ranking[min(rows, len(ranking)):] {
		delete(merged, sender)
	}
	return merged
}

// settle keeps the usage that a connection has had for a sender, under the sender's host.
func (m *Monitor) settle(sender api.Sender, usage Usage) {
	if usage == (Usage{}) {
		return
	}
	sender = onHost(sender)
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.settled) >= maxSettled {
		m.settled = m.settled.Limit(maxSettled / 2)
	}
	m.settled.Add(sender, Row{Usage: usage, Connections: 1})
}

// TakeUsage returns the usage since the last call.
func (m *Monitor) TakeUsage() Tally {
	m.mu.Lock()
	tally := m.settled
	m.settled = Tally{}
	m.mu.Unlock()
	for _, c := range append(m.open(), m.embedded) {
		if sender, usage := c.take(); usage != (Usage{}) {
			tally.Add(sender, Row{Usage: usage, Connections: 1})
		}
	}
	return tally
}

// MergeClosed returns a tally in which the connections that have closed since count for their hosts.
func (m *Monitor) MergeClosed(t Tally) Tally {
	isOpen := map[string]bool{}
	for _, c := range m.open() {
		isOpen[c.address] = true
	}
	merged := Tally{}
	for sender, row := range t {
		if !isOpen[sender.Address] {
			sender = onHost(sender)
		}
		merged.Add(sender, row)
	}
	return merged
}
