package control

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/logqueue"
)

// This file, metrics_map.go and metrics_db.go have the Prometheus metrics of a node, whose names begin with clusterkit_.

// Metrics are those of one node. What is not counted is read at the moment of
// a scrape. Set all fields before [Metrics.Register].
type Metrics struct {
	Registerer prometheus.Registerer
	NodeID     string

	// Seen, Requests and DB count events as they happen.
	Seen     *MapCounters
	Requests prometheus.Collector
	DB       *DBMetrics

	// A scrape reads these parts of the node. Certificates may be nil.
	Identity     func() datadir.Identity
	Map          func() *topology.Map
	HoldsLease   func() bool
	OwnCopies    func() []httpapi.CopyStats
	Session      *lease.Client
	AddressBook  *raftnode.AddressBook
	Links        *links.Monitor
	Degraded     *degraded.Monitor
	Hooks        *hooks.Runner
	Certificates *certwatch.Watcher
	Logs         *logqueue.Queue
	Failures     *appdata.Failures
	Losses       *appdata.Losses
}

var (
	metricCluster    = desc("cluster_info", "Always 1, once this node has joined. The label has the cluster's name and the first eight characters of its UUID.", "clusterkit_cluster")
	metricMapVersion = desc("map_version", "Version of this node's cluster map, or 0 before it has one.")
	metricNodes      = desc("nodes", "Nodes in the cluster. A node is alive while its session is open.", "state")
	metricDraining   = desc("draining_nodes", "Nodes that are draining or drained.")
	metricPartitions = desc("partitions", "Replicas on this node, by role.", "role")
	metricHealth     = desc("cluster_partitions", "Partitions in the cluster, by condition. A partition can have several conditions.", "condition")
	metricForced     = desc("accepted_data_losses_total", "Partitions that an operator forced into service without a complete replica.")
	metricMoves      = desc("moves", "Remaining rebalancing steps, by kind and state.", "kind", "state")
	metricPaused     = desc("moves_paused", "1 while rebalancing is paused.")
	metricCopies     = desc("hook_copies", "Partition migrations that application hooks are handling on this node, by phase.", "phase")
	metricLease      = desc("lease_held", "1 while this node holds its lease.")
	metricLeaseLeft  = desc("lease_remaining_seconds", "Time until this node's lease expires unless it is renewed.")
	metricRenewals   = desc("session_renewals_total", "Attempts to renew this node's session, by result.", "result")
	metricLeader     = desc("raft_leader", "1 while this node is the Raft leader.")
	metricTerm       = desc("raft_term", "Current Raft term. It increases with each leader election.")
	metricApplied    = desc("raft_applied_index", "Index of the last applied Raft log entry.")
	metricCommitted  = desc("raft_commit_index", "Index of the last Raft log entry that this node knows to be committed.")
	metricContact    = desc("raft_last_contact_seconds", "Time since this node last heard from the Raft leader, 0 on the leader itself.")
	metricServers    = desc("raft_servers", "Raft servers, by suffrage. A quorum is a majority of the voters.", "suffrage")
	metricBadLinks   = desc("bad_links", "Network links from this node to other running nodes that are down (cut) or slow.", "problem")
	metricDegraded   = desc("degraded_node", "1 for each running node that is degraded, with the reason. All nodes report the same ones.", "degraded_node", "reason")
	metricDropped    = desc("log_lines_dropped_total", "Log lines dropped because the log output was blocked or failed.")

	metricFailing = desc("failing_replicas", "Partitions whose replica on the named node fails application writes.", "replica")
	metricLost    = desc("lost_partitions_total", "Partitions that restarted empty because all their in-memory replicas were lost, as observed by this node.")

	metricGoroutineWait = desc("hook_goroutine_wait_seconds", "How long a migration has waited for a goroutine that its hook started; "+hooks.GoroutineFix+".", "partition", "goroutine")

	metricCertificateExpiry  = desc("certificate_expiry_timestamp_seconds", "Earliest expiration time in the server certificate chain, or +Inf if nothing expires, as with the built-in CA.")
	metricCertificateProblem = desc("certificate_problem", "1 while the server certificate has this problem.", "problem")
)

func desc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("clusterkit_"+name, help, labels, nil)
}

// Describe is for [prometheus.Collector], as Collect.
func (m *Metrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		metricCluster, metricMapVersion, metricNodes, metricDraining, metricPartitions, metricHealth, metricForced, metricMoves, metricPaused, metricCopies,
		metricLease, metricLeaseLeft, metricRenewals,
		metricLeader, metricTerm, metricApplied, metricCommitted, metricContact, metricServers, metricBadLinks,
		metricFailing, metricLost, metricDegraded, metricDBSize,
		metricDropped, metricGoroutineWait, metricCertificateExpiry, metricCertificateProblem,
	} {
		ch <- d
	}
	m.Seen.Describe(ch)
	m.Requests.Describe(ch)
	m.DB.total.Describe(ch)
	m.DB.duration.Describe(ch)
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
	s.identity(m.Identity())
	s.session(m)
	s.db(m.DB)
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
	for _, v := range m.Degraded.Set().Running(current) {
		s.gauge(metricDegraded, 1, v.Node, string(v.Reason))
	}
	for _, r := range m.Failures.Reports(current) {
		s.gauge(metricFailing, float64(r.Partitions), r.Node)
	}
	for _, w := range m.Hooks.GoroutineWaits() {
		s.gauge(metricGoroutineWait, time.Since(w.Since).Seconds(), w.PartitionID, w.Goroutine.Function)
	}
}

// identity names the node's cluster. It does not use the map, which a node may lack after it has
// restarted without a quorum. The name alone is not unique, because most clusters keep the default.
func (s scrape) identity(id datadir.Identity) {
	if id.ClusterUUID == "" || id.Config == nil {
		return
	}
	name := strings.ToValidUTF8(id.Config.ClusterName, "\uFFFD")
	s.gauge(metricCluster, 1, fmt.Sprintf("%s/%.8s", name, id.ClusterUUID))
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
	stats := httpapi.Summarize(m)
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
	own := httpapi.RolesOf(m, self)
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

func (s scrape) copies(copies []httpapi.CopyStats) {
	phases := make(map[hooks.Phase]int)
	for _, c := range copies {
		phases[hooks.Phase(c.Phase)]++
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
