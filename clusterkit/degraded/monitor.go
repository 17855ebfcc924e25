package degraded

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// spreadsWithin is how long the other nodes may take to learn of a verdict, or of its end.
//
// A node that does not know the verdict would hand partitions back. So the degraded node acts on it
// that much later than the others, and the others keep it that much longer.
const spreadsWithin = time.Second

// Detector reports whether this node is degraded at present. It is called in each [Interval], and
// must not block.
type Detector func() Finding

// Input is what a [Monitor] needs to know in each [Interval].
type Input struct {
	// Map may be nil. Joined is set if it shows a session of this process, so it is current.
	Map    *topology.Map
	Joined bool
	// Peers has the other nodes that are known to run, by ID. A large cluster may omit healthy ones.
	Peers map[string]Peer
	// Network is the finding about the links of this node.
	Network Finding
	// SuspectLinks is set if its links look worse than those of other nodes, even before there is a finding.
	SuspectLinks bool
}

// Peer is another node, as the pings show it.
type Peer struct {
	Report
	RoundTrip time.Duration
	// Exempt is set if the link to the node is known to be slow, or is long on purpose.
	Exempt bool
	// Out is set if the node does without a session because of a broken link.
	Out bool
	// Unmeasured is set if the report has only verdicts, so the node cannot be compared with this one.
	Unmeasured bool
}

// Monitor is the view of one node. Its methods may be called concurrently, except for
// [Monitor.Decide] and [Monitor.RecordTick], each of which belongs to one goroutine.
type Monitor struct {
	self    string
	created time.Time
	cpuTime func() time.Duration
	set     atomic.Pointer[Set]
	written atomic.Int64
	// storage is [Report.Storage].
	storage atomic.Int64
	reads   reads

	// cpuUsed is the CPU time at the last tick.
	cpuUsed time.Duration

	// Only Decide uses these fields.
	own       Verdict
	probation Probation
	failures  failures
	load      int64
	// lostSessions is that of this node in the last map.
	lostSessions uint64
	// complaint is the last one that this node has accepted.
	complaint Complaint
	// knownFor is how long a verdict about this node has existed.
	knownFor time.Duration
	// unheardFor is how long no report has confirmed the verdict about another node.
	unheardFor map[string]time.Duration

	mu                  sync.Mutex
	detectors           []Detector
	acks                map[string]*ackWindows
	acksResume          second
	sessions            sessions
	late, starved, busy window
	probes              window
	hang                hang
	diskLatency         time.Duration
}

// NewMonitor returns the monitor of the node with this ID.
func NewMonitor(self string) *Monitor {
	m := &Monitor{
		self:       self,
		created:    time.Now(),
		cpuTime:    processCPUTime,
		cpuUsed:    processCPUTime(),
		failures:   failures{},
		unheardFor: map[string]time.Duration{},
		acks:       map[string]*ackWindows{},
		sessions:   sessions{},
	}
	m.set.Store(new(Set))
	return m
}

func (m *Monitor) now() second { return second(time.Since(m.created) / time.Second) }

// Set returns the degraded nodes, perhaps with this one. It takes no lock.
func (m *Monitor) Set() Set { return *m.set.Load() }

// AddDetector adds a detector to those that each monitor has.
func (m *Monitor) AddDetector(d Detector) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.detectors = append(m.detectors, d)
}

// Decide advances the monitor by one [Interval], and publishes the next [Set]. It returns the
// report for the other nodes, and the reason for which this node has found itself degraded, or "".
func (m *Monitor) Decide(in Input) (Report, Reason) {
	if in.Map == nil {
		return Report{}, ""
	}
	report := Report{Verdicts: m.ownVerdicts(), Lateness: m.lateness(), Load: m.measureLoad()}
	report.Storage = time.Duration(m.storage.Load())
	_, report.Read, _ = m.reads.summarize(m.now())
	report.Complaints, report.Acks = m.compareAcks(in)
	reports := map[string]Report{m.self: report}
	for id, peer := range in.Peers {
		if !peer.Unmeasured {
			reports[id] = peer.Report
		}
	}
	m.judgeSelf(m.findings(in, reports))
	report.Verdicts = m.ownVerdicts()
	if in.Joined {
		report.Verdicts = append(report.Verdicts, m.failures.observe(m.self, in)...)
	} else {
		clear(m.failures) // the map may skip events, and the others keep their histories
	}
	reports[m.self] = report
	for id, peer := range in.Peers {
		reports[id] = peer.Report
	}
	m.publish(m.merge(in, reports))
	return report, m.own.Reason
}

// ownVerdicts returns the verdict about this node, if there is one.
func (m *Monitor) ownVerdicts() []Verdict {
	if !m.probation.Active() {
		return nil
	}
	return []Verdict{m.own}
}

// findings returns what the detectors find about this node. Causes come before their symptoms.
func (m *Monitor) findings(in Input, reports map[string]Report) []Finding {
	m.mu.Lock()
	detectors := m.detectors
	m.mu.Unlock()
	findings := []Finding{in.Network, m.findHang(in.Map, reports)}
	mayBeSlow := m.mayBeSlow(reports)
	if mayBeSlow {
		findings = append(findings, m.findStarvation(reports))
	}
	for _, detect := range detectors {
		findings = append(findings, detect())
	}
	if mayBeSlow {
		findings = append(findings, m.findSlowAcks(reports, in.SuspectLinks), m.findSlowReads(reports))
	}
	return slices.DeleteFunc(findings, func(f Finding) bool { return f.Reason == "" })
}

// mayBeSlow reports whether at most half of the nodes would be slow with this one. On an overloaded
// host, each node stands out at some time, and their probations would overlap.
func (m *Monitor) mayBeSlow(reports map[string]Report) bool {
	count := 1
	for id, report := range reports {
		isSlow := func(v Verdict) bool { return v.Node == id && v.Reason.severity() == slow }
		if id != m.self && slices.ContainsFunc(report.Verdicts, isSlow) {
			count++
		}
	}
	return 2*count <= len(reports)
}

// judgeSelf keeps the verdict about this node. All reasons share one probation.
func (m *Monitor) judgeSelf(findings []Finding) {
	if len(findings) == 0 {
		m.probation.Pass()
		m.own.Recovering = true
		if !m.probation.Active() {
			m.own = Verdict{}
		}
		return
	}
	m.probation.Fail()
	worst := slices.MaxFunc(findings, func(a, b Finding) int { return cmp.Compare(a.Reason.severity(), b.Reason.severity()) })
	if worst.Reason == m.own.Reason {
		worst = m.own.Finding // so all nodes show the same text, whichever report they have last received
	}
	m.own = Verdict{Node: m.self, Finding: worst}
}

// merge returns the most severe verdict about each node.
func (m *Monitor) merge(in Input, reports map[string]Report) Set {
	var verdicts []Verdict
	for _, sender := range slices.Sorted(maps.Keys(reports)) {
		verdicts = append(verdicts, reports[sender].Verdicts...)
	}
	merged := Set{}
	for _, v := range verdicts {
		if in.Map.Node(v.Node) != nil && v.Reason.severity() > merged.severity(v.Node) {
			merged[v.Node] = v
		}
	}
	return merged
}

// publish applies the delays of spreadsWithin to a set, and makes it the current one.
func (m *Monitor) publish(next Set) {
	if !next.Has(m.self) {
		m.knownFor = 0
	} else if m.knownFor < spreadsWithin {
		m.knownFor += Interval
		delete(next, m.self)
	}
	for node, verdict := range m.Set() {
		if node == m.self || next.Has(node) || m.unheardFor[node] >= spreadsWithin {
			delete(m.unheardFor, node)
			continue
		}
		m.unheardFor[node] += Interval
		next[node] = verdict
	}
	m.set.Store(&next)
}
