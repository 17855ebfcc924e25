// Package metrics has the Prometheus metrics of a node, whose names begin with clusterkit_.
package metrics

import (
	"errors"
	"math"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/failures"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/status"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/base/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/base/logqueue"
)

// Metrics are those of one node. What is not counted is read at the moment of
// a scrape. Set all fields before [Metrics.Register].
type Metrics struct {
	Registerer prometheus.Registerer
	NodeID     string

	// Seen and Requests count events as they happen.
	Seen     *MapCounters
	Requests prometheus.Collector

	// A scrape reads these parts of the node. Certificates may be nil.
	Map          func() *topology.Map
	HoldsLease   func() bool
	OwnCopies    func() []status.CopyStats
	Session      *lease.Client
	AddressBook  *addresses.Book
	Links        *links.Monitor
	Hooks        *hooks.Runner
	Certificates *certwatch.Watcher
	Logs         *logqueue.Queue
	Failures     *failures.Tracker
	Losses       *failures.Losses
}

var (
	metricMapVersion = desc("map_version", "Version of the cluster map that this node knows, 0 before the first.")
	metricNodes      = desc("nodes", "Nodes in the map, by whether their session is open.", "state")
	metricDraining   = desc("draining_nodes", "Nodes in the map that are draining or drained.")
	metricPartitions = desc("partitions", "Partitions of this node, by its role.", "role")
	metricHealth     = desc("cluster_partitions", "Partitions of the cluster, by condition; a partition can be in several.", "condition")
	metricForced     = desc("accepted_data_losses_total", "Partitions that an operator forced into service without a complete copy.")
	metricMoves      = desc("moves", "Moves that are left, by kind and by whether they are running or waiting.", "kind", "state")
	metricPaused     = desc("moves_paused", "1 while moves are paused.")
	metricCopies     = desc("hook_copies", "Copies that hooks are making on this node, by phase.", "phase")
	metricLease      = desc("lease_held", "1 while this node holds its lease.")
	metricLeaseLeft  = desc("lease_remaining_seconds", "Time until the lease of this node expires if it is not renewed.")
	metricRenewals   = desc("session_renewals_total", "Attempts to renew this node's session, by result.", "result")
	metricLeader     = desc("raft_leader", "1 while this node is the Raft leader.")
	metricTerm       = desc("raft_term", "Raft's term.")
	metricApplied    = desc("raft_applied_index", "Index of the last entry applied.")
	metricCommitted  = desc("raft_commit_index", "Index of the last entry that this node knows to be committed.")
	metricContact    = desc("raft_last_contact_seconds", "Time since this node last heard from the Raft leader, 0 on the leader itself.")
	metricServers    = desc("raft_servers", "Raft servers, by whether they vote.", "suffrage")
	metricBadLinks   = desc("bad_links", "Links between this node and others that run, by whether they are cut or slow.", "problem")
	metricDropped    = desc("log_lines_dropped_total", "Log lines that were lost, because the log was not read in time or could not be written.")

	metricFailing = desc("failing_replicas", "Partitions whose replica on a node fails the application's writes, with the latest error.", "replica", "error")
	metricLost    = desc("lost_partitions_total", "Partitions that this node has seen restart empty, because all their replicas were in the memory of ended processes.")

	metricGoroutineWait = desc("hook_goroutine_wait_seconds", "How long a copy has waited for a goroutine that its hook started; "+hooks.GoroutineFix+".", "partition", "goroutine")

	metricCertificateExpiry  = desc("certificate_expiry_timestamp_seconds", "Earliest end of a certificate in the chain for clients. It is +Inf if none expires, as with the cluster's own authority.")
	metricCertificateProblem = desc("certificate_problem", "1 while the certificate for clients has this problem.", "problem")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("clusterkit_"+name, help, labels, nil)
}

// Describe is for [prometheus.Collector], as Collect.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		metricMapVersion, metricNodes, metricDraining, metricPartitions, metricHealth, metricForced, metricMoves, metricPaused, metricCopies,
		metricLease, metricLeaseLeft, metricRenewals,
		metricLeader, metricTerm, metricApplied, metricCommitted, metricContact, metricServers, metricBadLinks,
		metricFailing, metricLost,
		metricDropped, metricGoroutineWait, metricCertificateExpiry, metricCertificateProblem,
	} {
		ch <- d
	}
	m.Seen.Describe(ch)
	m.Requests.Describe(ch)
}

// scrape collects what is read at that moment.
type scrape chan<- prometheus.Metric

func (s scrape) gauge(d *prometheus.Desc, value float64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
}

func (s scrape) counter(d *prometheus.Desc, value uint64, labels ...string) {
	s <- prometheus.MustNewConstMetric(d, prometheus.CounterValue, float64(value), labels...)
}

// Collect reads the node, and sends all metrics.
func (m *Metrics) Collect(ch chan<- prometheus.Metric) {
	m.Seen.Collect(ch)
	m.Requests.Collect(ch)
	s := scrape(ch)
	s.session(m)
	cut, slow := m.Links.State().Count()
	s.gauge(metricBadLinks, float64(cut), "cut")
	s.gauge(metricBadLinks, float64(slow), "slow")
	s.counter(metricDropped, m.Logs.Dropped())
	s.certificates(m.Certificates.Report())
	if r := m.AddressBook.Raft.Load(); r != nil {
		s.raft(r)
	}
	current := m.Map()
	if current == nil {
		s.gauge(metricMapVersion, 0)
		return
	}
	s.cluster(current, m.NodeID)
	s.moves(current)
	s.copies(m.OwnCopies())
	s.counter(metricLost, m.Losses.Total())
	for _, r := range m.Failures.Reports(current) {
		s.gauge(metricFailing, float64(r.Partitions), r.Node, r.Error)
	}
	for _, w := range m.Hooks.GoroutineWaits() {
		s.gauge(metricGoroutineWait, time.Since(w.Since).Seconds(), w.PartitionID, w.Goroutine.Function)
	}
}

func (s scrape) session(m *Metrics) {
	s.gauge(metricLease, boolMetric(m.HoldsLease()))
	s.gauge(metricLeaseLeft, m.leaseLeft().Seconds())
	s.counter(metricRenewals, m.Session.Renewals.Load(), "ok")
	s.counter(metricRenewals, m.Session.Failures.Load(), "error")
}

func (s scrape) certificates(r certwatch.Report) {
	expiry := math.Inf(1)
	if !r.Expiry.IsZero() {
		expiry = float64(r.Expiry.Unix())
	}
	s.gauge(metricCertificateExpiry, expiry)
	for _, kind := range certwatch.Kinds() {
		s.gauge(metricCertificateProblem, boolMetric(r.Has(kind)), string(kind))
	}
}

// leaseLeft is 0 where this node holds no lease.
func (m *Metrics) leaseLeft() time.Duration {
	if !m.HoldsLease() {
		return 0
	}
	return max(0, m.Session.LeaseLeft())
}

func (s scrape) raft(r *raft.Raft) {
	leads := r.State() == raft.Leader
	s.gauge(metricLeader, boolMetric(leads))
	s.gauge(metricTerm, float64(r.CurrentTerm()))
	s.gauge(metricApplied, float64(r.AppliedIndex()))
	s.gauge(metricCommitted, float64(r.CommitIndex()))
	if contact := r.LastContact(); leads {
		s.gauge(metricContact, 0)
	} else if !contact.IsZero() {
		s.gauge(metricContact, time.Since(contact).Seconds())
	}
	voters, others := 0, 0
	for _, server := range r.GetConfiguration().Configuration().Servers {
		if server.Suffrage == raft.Voter {
			voters++
		} else {
			others++
		}
	}
	s.gauge(metricServers, float64(voters), "voter")
	s.gauge(metricServers, float64(others), "nonvoter")
}

func (s scrape) cluster(m *topology.Map, self string) {
	stats := status.Summarize(m)
	s.gauge(metricMapVersion, float64(m.Version))
	s.gauge(metricNodes, float64(stats.AliveNodes), "alive")
	s.gauge(metricNodes, float64(len(m.Nodes)-stats.AliveNodes), "dead")
	draining := 0
	for _, n := range m.Nodes {
		if n.Draining {
			draining++
		}
	}
	s.gauge(metricDraining, float64(draining))
	s.gauge(metricHealth, float64(stats.Unavailable), "unavailable")
	s.gauge(metricHealth, float64(stats.WithoutPrimary), "without_primary")
	s.gauge(metricHealth, float64(stats.UnderReplicated), "under_replicated")
	s.gauge(metricHealth, float64(stats.Moving), "moving")
	forced := uint64(0)
	for i := range m.Partitions {
		forced += m.Partitions[i].Forced
	}
	s.counter(metricForced, forced)
	own := status.RolesOf(m, self)
	s.gauge(metricPartitions, float64(own.Primaries), "primary")
	s.gauge(metricPartitions, float64(own.Replicas), "replica")
	s.gauge(metricPartitions, float64(own.Learners), "learner")
}

func (s scrape) moves(m *topology.Map) {
	s.gauge(metricPaused, boolMetric(m.Paused))
	running, waiting := make(map[placement.StepKind]int), make(map[placement.StepKind]int)
	for _, move := range m.Moves() {
		if move.Waiting == "" {
			running[move.Kind]++
		} else {
			waiting[move.Kind]++
		}
	}
	for _, kind := range []placement.StepKind{placement.StepCopy, placement.StepHandOver, placement.StepRelease} {
		s.gauge(metricMoves, float64(running[kind]), string(kind), "running")
		s.gauge(metricMoves, float64(waiting[kind]), string(kind), "waiting")
	}
}

func (s scrape) copies(copies []status.CopyStats) {
	phases := make(map[hooks.Phase]int)
	for _, c := range copies {
		phases[c.Phase]++
	}
	for _, phase := range []hooks.Phase{hooks.PhaseQueued, hooks.PhaseRunning, hooks.PhaseFailed, hooks.PhaseReturned} {
		s.gauge(metricCopies, float64(phases[phase]), string(phase))
	}
}

func boolMetric(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

// Register adds the metrics to the registry of the options.
func (m *Metrics) Register() error {
	if err := m.Registerer.Register(m); err != nil {
		if errors.As(err, new(prometheus.AlreadyRegisteredError)) {
			return fault.Option("Registerer", "it already has the clusterkit metrics of another node: give each node in the process its own registry, or wrap it with a label")
		}
		return fault.Option("Registerer", "%v", err)
	}
	return nil
}

// Unregister removes the metrics from that registry.
func (m *Metrics) Unregister() { m.Registerer.Unregister(m) }
