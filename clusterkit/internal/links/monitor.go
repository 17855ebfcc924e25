package links

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// Node is what a [Monitor] needs from its node. No function may block, except Connect.
type Node struct {
	// Server is the Raft ID of the node, and Process the ID of its process.
	Server, Process string
	// Distant is set if long round trips to the node are intended.
	Distant bool
	// ReReplicationDelay is how long the cluster keeps the replicas of a node without a session.
	ReReplicationDelay time.Duration
	// Cluster returns the cluster as the node knows it now.
	Cluster func() Cluster
	// Ports returns the addresses of a server on which the given process is known to run.
	Ports func(server, process string) Ports
	// Connect opens a connection for control calls to a server. It has its own timeout.
	Connect func(ctx context.Context, server string) (net.Conn, error)
	// Dialer opens all connections of the node.
	Dialer *Dialer
	// Degraded is advanced with each decision.
	Degraded *degraded.Monitor
	// Unresolved reports whether DNS fails for a server. It may be nil.
	Unresolved func(server string) bool
}

// Cluster is the membership of a cluster.
type Cluster struct {
	// Servers are all of Raft's configuration, and Voters those that vote.
	Servers, Voters []string
	// Leader is the Raft leader, or "".
	Leader string
	// Map may be nil.
	Map *topology.Map
	// Joined is set while the map shows a session of this process.
	Joined bool
}

// Ports are the addresses of a server.
type Ports struct {
	Raft, HTTP string
	// NeedsHTTP is set if this node must be able to connect to HTTP.
	NeedsHTTP bool
	// MayListenLate is set if the application can work for a long time before it listens on HTTP.
	MayListenLate bool
}

// addressGrace is how long a node takes no role after the first session of its process. Only that
// session tells all other nodes its address.
const addressGrace = 3 * time.Second

// Monitor watches the links of one node. Its methods may be called concurrently.
type Monitor struct {
	node      Node
	stalls    stalls
	state     atomic.Pointer[State]
	answering sync.WaitGroup

	// Only Run uses these fields.
	neighborhood neighborhood
	listing      listing
	judge        judge
	joinedAt     time.Time

	mu    sync.Mutex
	links map[string]*link
	// others is the number of the cluster's other servers.
	others int
	// alert is set while any link has lost a ping.
	alert  bool
	closed bool
}

// NewMonitor returns a monitor that knows no links until it runs.
func NewMonitor(node Node) *Monitor {
	m := &Monitor{node: node, links: map[string]*link{}}
	m.neighborhood.self = node.Server
	m.judge.reReplicationDelay = node.ReReplicationDelay
	m.state.Store(&State{own: Report{Server: node.Server}})
	return m
}

// State returns the latest state. It takes no lock.
func (m *Monitor) State() *State { return m.state.Load() }

// Run watches the links until the context ends, and calls decided after each decision. The
// connections of other nodes must be closed before it can return.
func (m *Monitor) Run(ctx context.Context, decided func(before, now *State)) {
	var probes sync.WaitGroup
	defer m.close()
	defer probes.Wait()
	probes.Go(func() { m.stalls.run(ctx, m.node.Degraded.RecordTick) })
	for ctx.Err() == nil {
		cluster := m.node.Cluster()
		m.follow(ctx, cluster, &probes)
		next := m.observe(cluster, time.Now())
		m.decide(next, cluster, time.Now())
		before := m.state.Swap(next)
		if next.findings != before.findings || next.directory != before.directory {
			m.pingNow()
		}
		decided(before, next)
		awaitBeat(ctx, Interval)
	}
}

func (m *Monitor) close() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.answering.Wait()
}

// pingNow spreads news. Over a voter, they would otherwise take two periods of pings.
func (m *Monitor) pingNow() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, l := range m.links {
		signal(l.news)
	}
}

// follow starts and stops links, as neighbors change and visits begin and end.
func (m *Monitor) follow(ctx context.Context, cluster Cluster, probes *sync.WaitGroup) {
	now, state := time.Now(), m.State()
	neighbors := m.neighborhood.neighbors(cluster)
	troubled := m.node.Dialer.takeTroubled()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.others = len(cluster.Servers) - 1
	visits := 0
	for server, l := range m.links {
		l.isVisit = !neighbors[server]
		switch {
		case !l.isVisit:
		case slices.Contains(cluster.Servers, server) && state.prolongsVisit(l, now):
			visits++
		default:
			l.stop()
			delete(m.links, server)
		}
	}
	for server := range neighbors {
		if m.links[server] == nil {
			m.links[server] = m.startLink(ctx, server, probes)
		}
	}
	if !cluster.isLarge() {
		return
	}
	isPinged := func(server string) bool { return m.links[server] != nil }
	for _, server := range m.neighborhood.visits(state, troubled, isPinged, now) {
		if visits >= maxVisits {
			return
		}
		visits++
		l := m.startLink(ctx, server, probes)
		l.isVisit = true
		signal(l.suspected)
		m.links[server] = l
	}
}

func (m *Monitor) startLink(ctx context.Context, server string, probes *sync.WaitGroup) *link {
	ctx, stop := context.WithCancel(ctx)
	l := &link{server: server, stop: stop, began: time.Now(), suspected: make(chan struct{}, 1), news: make(chan struct{}, 1)}
	check := &portCheck{monitor: m, link: l}
	probes.Go(func() { m.keepPinging(ctx, l) })
	probes.Go(func() { check.run(ctx) })
	return l
}

// observe returns the state of the links, with the role that this node has had so far.
func (m *Monitor) observe(cluster Cluster, now time.Time) *State {
	before := m.State().own
	s := &State{
		own:  Report{Server: m.node.Server, Role: before.Role, Distant: m.node.Distant, Health: before.Health},
		view: View{Reports: map[string]Report{}, Voters: cluster.Voters, Leader: cluster.Leader, Map: cluster.Map},

		roundTrips: map[string]time.Duration{},
		summarized: map[string]bool{},
	}
	var qualities []quality
	m.mu.Lock()
	defer m.mu.Unlock()
	m.listing.refresh(m.links, cluster.Servers, now)
	s.addListed(&m.listing, cluster, m.links)
	for _, server := range slices.Sorted(maps.Keys(m.links)) {
		l := m.links[server]
		l.useDirectory(&m.listing, now)
		s.addLink(l, now)
		if !l.isUnreachable(now) {
			if q := l.quality(now); q.known {
				qualities = append(qualities, q)
				s.roundTrips[server] = q.roundTrip
			}
		} else if l.runs(now) || !cluster.isLarge() {
			s.own.Unreachable = append(s.own.Unreachable, server)
			if m.node.Unresolved != nil && m.node.Unresolved(server) {
				s.own.Unresolved = append(s.own.Unresolved, server)
			}
		}
	}
	if cluster.isLarge() && slices.Contains(cluster.Voters, m.node.Server) {
		s.directory = directoryOf(m.links, m.State().directory, now)
	}
	m.alert = slices.ContainsFunc(qualities, func(q quality) bool { return q.lost > 0 })
	s.own.Slow, s.own.Lossy = findSlow(qualities, before)
	s.view.Reports[m.node.Server] = s.own
	return s
}

// addListed adds the servers that only directories show to a state that is not published yet.
func (s *State) addListed(listed *listing, cluster Cluster, links map[string]*link) {
	for _, server := range cluster.Servers {
		if links[server] != nil || server == s.own.Server {
			continue
		}
		if summary, confirmed := listed.find(server); !confirmed.IsZero() {
			s.view.Reports[server] = summary
			s.summarized[server] = true
		}
	}
}

// addLink adds what is known about the server of a link to a state that is not published yet.
func (s *State) addLink(l *link, now time.Time) {
	if l.runs(now) {
		s.view.Reports[l.server] = l.report
		s.summarized[l.server] = l.isSummary
	}
	if l.observeCut(now) >= longCut {
		s.longCuts = append(s.longCuts, l.server)
	}
	if !l.isHeard(now) && !l.isNewVisit(now) {
		s.missed = append(s.missed, l.server)
	}
	if l.isSilent(now) {
		s.silent = append(s.silent, l.server)
	}
}

// decide gives this node its role in a state that is not published yet.
func (m *Monitor) decide(s *State, cluster Cluster, now time.Time) {
	if m.joinedAt.IsZero() && cluster.Joined {
		m.joinedAt = now
	}
	input := degraded.Input{Map: cluster.Map, Joined: cluster.Joined, Peers: s.peers()}
	var role Role
	if !m.joinedAt.IsZero() && now.Sub(m.joinedAt) >= addressGrace {
		role, input.Network = m.judgeLinks(s, cluster)
		input.SuspectLinks = m.judge.slowFor > 0 || s.standsOutByLoss()
	}
	health, reason := m.node.Degraded.Decide(input)
	if reason == degraded.SlowNetwork {
		role.Avoided = true
		role.Follows = true
	}
	s.own.Role = role
	s.own.Health = health
	if cluster.isLarge() {
		s.findings = keptIfEqual(m.State().findings, new(s.own.withMeasurements(degraded.Report{})))
	}
	s.view.Reports[m.node.Server] = s.own
}

// judgeLinks returns the role that the broken links of this node demand, and the finding about its slow ones.
func (m *Monitor) judgeLinks(s *State, cluster Cluster) (Role, degraded.Finding) {
	self := m.node.Server
	var wanted Role
	if cut, slow := s.Count(); cut+slow > 0 { // a node without bad links is in the best clique
		wanted = Decide(&s.view)[self]
	}
	if wanted.Out && !s.Role().Out && !s.hasUselessLinkToLiveServer() {
		wanted = Role{}
	}
	lease := cmp.Or(cluster.Map, new(topology.Map)).Config.LeaseDuration
	if s.missesActiveServer() { // a link that flaps may never be cut for long enough to count
		m.judge.restartProbation()
	}
	role := m.judge.observe(wanted, lease, func() bool { return s.view.IsSpare(self) })
	return role, m.judge.findSlowLinks(wanted, s.Role())
}

// WantsSession reports whether a process has answered a ping within the last second, and does not
// stay out.
func (m *Monitor) WantsSession(server, process string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	l := m.links[server]
	if l == nil || l.process != process || l.report.Role.Out {
		return false
	}
	return l.pingsFail.IsZero() && time.Since(l.answered) < missedAfter
}
