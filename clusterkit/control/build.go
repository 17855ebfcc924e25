package control

import (
	"cmp"
	"context"
	"net"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/controller"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/data"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/handover"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/health"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/membership"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/logqueue"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// build creates the parts of the node, each after those that it needs. Nothing runs yet.
func build(opts settings, dir *datadir.Dir) (*Plane, error) {
	secret := companion.NewSecret()
	ck := &Plane{opts: opts, returning: dir.Identity().ClusterUUID != "", life: local.NewLifecycle()}
	var keyring *identity.Keyring
	if opts.Token != "" {
		var err error
		if keyring, err = identity.NewKeyring(opts.NodeID, opts.hosts(), opts.Token); err != nil {
			return nil, err
		}
	}
	ck.logs = logqueue.Open(opts.Logger)
	ck.monitor = degraded.NewMonitor(opts.NodeID)
	ck.buildNode(dir, companion.ProcessID(secret))
	ck.buildTransport(keyring)
	ck.buildControlPlane(secret)
	ck.buildHooks()
	ck.buildData()
	ck.buildMonitoring()
	return ck, nil
}

func (ck *Plane) buildNode(dir *datadir.Dir, process string) {
	opts := &ck.opts
	log := ck.logs.Logger(opts.Logger).With("node", opts.NodeID)
	machine := &state.Machine{Published: ck.published, Failed: func(err error) { ck.membership.Fail(err) }}
	ck.node = &local.Node{
		ID: opts.NodeID, StoreID: opts.storeOn(dir), Process: process,
		DataDir: opts.DataDir, Dir: dir, Clock: opts.Clock, Log: log, Life: ck.life,
		State:       machine,
		AddressBook: &raftnode.AddressBook{State: machine}, Addresses: raftnode.NewAddressFile(opts.DataDir, log),
	}
	ck.node.Watchers = state.NewWatchers(ck.node.Map)
	_, raftPort, _ := net.SplitHostPort(opts.RaftAddr)
	_, httpPort, _ := net.SplitHostPort(opts.HTTPAddr)
	ck.node.Configure(topology.Node{
		ID:       opts.NodeID,
		Name:     opts.NodeName,
		IP:       net.JoinHostPort(opts.advertiseHTTP, httpPort),
		RaftAddr: net.JoinHostPort(opts.advertiseRaft, raftPort),
		Store:    ck.node.StoreID,
		RaftID:   ck.node.ServerID(),
		Process:  process,
		Protocol: protocol.Latest,
		Zone:     opts.Zone,
		Weight:   max(1, opts.Weight),
		Services: opts.Services,

		ReReplicationDelay: opts.ReReplicationDelay,
	})
}

// buildTransport takes a nil keyring if there is no Token.
func (ck *Plane) buildTransport(keyring *identity.Keyring) {
	opts := &ck.opts
	if keyring != nil && opts.GetCertificate != nil {
		ck.certificates = certwatch.New(opts.GetCertificate, opts.hostNames.With(opts.advertiseHTTP), ck.node.Log)
		keyring.GetCertificate = ck.certificates.GetCertificate
	}
	ck.dialer = transport.NewDialer(ck.node, opts.Network, keyring, opts.ExternalHTTP)
	ck.ports = &transport.Ports{Node: ck.node, Dialer: ck.dialer}
	ck.gate = &transport.Gate{
		Keyring: keyring, Map: ck.node.Map, Hosts: hostport.Names(opts.hosts()).With(opts.joinAddrs...), Origins: opts.origins,
		Loopback: raftnode.IsLoopback(opts.HTTPAddr), ExternalHTTP: opts.ExternalHTTP, Insecure: opts.Insecure,
	}
	ck.forwarder = transport.NewForwarder(ck.dialer)
	ck.peers = peer.NewClient(ck.dialer.DialContext, ck.node.ClusterUUID)
}

func (ck *Plane) buildControlPlane(secret string) {
	opts, node, monitor := &ck.opts, ck.node, ck.monitor
	ck.proposer = proposal.New(node, ck.ports)
	ck.health = health.New(health.Config{
		Node: node, Dialer: ck.dialer, Ports: ck.ports, Degraded: monitor, Pending: &ck.proposer.Pending,
		Distant: opts.Distant, Managed: opts.ManagedReplication, ReReplicationDelay: opts.ReReplicationDelay,
	})
	ck.controller = controller.New(controller.Config{
		Node: node, Ports: ck.ports, Proposer: ck.proposer, Leadership: ck.health.Leadership, Degraded: monitor,
		Managed: opts.ManagedReplication, ReReplicationDelay: opts.ReReplicationDelay,
	})
	_, raftPort, _ := net.SplitHostPort(opts.RaftAddr)
	ck.membership = membership.New(membership.Config{
		Node: node, Dialer: ck.dialer, Ports: ck.ports, Proposer: ck.proposer, Controller: ck.controller,
		Bootstrap: opts.Bootstrap, JoinAddrs: opts.joinAddrs, Wanted: opts.wanted, NewConfig: opts.newConfig,
		DefaultLease: DefaultLeaseDuration, RandomPort: raftPort == "0",
		CheckStorage: func() error { return ck.data.RefuseLeftovers() },
	})
	ck.companion = &companion.Keeper{Node: node, Dialer: ck.dialer, Ports: ck.ports, Sessions: ck.controller.Sessions, Secret: secret}
	ck.handover = &handover.Handover{
		NodeID: opts.NodeID, Degraded: monitor, Log: node.Log,
		Transfer: func(ctx context.Context, req state.TransferRequest) error {
			return ck.Transfer(ctx, TransferRequest(req))
		},
	}
	node.Session = &lease.Client{
		Self: func() topology.Node { return *node.Configured() }, Dir: node.Dir, State: node.State, Clock: node.Clock, Log: node.Log,
		Propose: ck.proposer.Propose, Renew: ck.controller.Renew, Applied: node.AppliedIndex,
		AwaitMap: node.AwaitMap, Changed: ck.life.Notify, DropCopies: !opts.ManagedReplication,
		StaysOut: func() bool { return ck.health.Links.State().Role().Out },
	}
}

func (ck *Plane) buildHooks() {
	opts, node := &ck.opts, ck.node
	ck.hooks = hooks.NewRunner(opts.NodeID, node.StoreID, node.Joined, node.Log)
	ck.hooks.Fence = &ck.fence
	ck.hooks.Node = hooks.Node{Map: node.Map, HoldsLease: node.HoldsLease, HasLeft: ck.life.HasLeft, Confirmed: node.MinMapVersion, FenceChanged: ck.life.Notify}
	if opts.ManagedReplication {
		ck.hooks.Node.Rebuild = ck.rebuild
	} else {
		ck.hooks.MinMapVersion = node.MinMapVersion
		ck.hooks.StillRunning = ck.ports.StillRunning
	}
	if !opts.ManagedReplication && !opts.ExplicitAcknowledge {
		ck.hooks.Acknowledge = ck.copied
	}
	node.Session.Confirm = ck.hooks.ConfirmedVersion
	ck.events = &eventFeeds{joined: node.Joined, log: node.Log}
	ck.jobs = handover.NewTasks(node.Log)
	ck.terms = handover.NewTasks(node.Log)
}

func (ck *Plane) buildData() {
	opts := &ck.opts
	ck.data = data.New(data.Config{
		Node: ck.node, Ports: ck.ports, Peers: ck.peers, Proposer: ck.proposer, Degraded: ck.monitor, Hooks: ck.hooks,
		IsPrimary: ck.IsPrimary, LeasedMap: ck.LeasedMap, GiveUp: ck.handover.GiveUp, PrepareStop: ck.PrepareStop,
		HandleForNodes: ck.handleForNodes, HandleUpgrade: ck.handleForAnyNode,
		Volatile: opts.VolatileStore, Managed: opts.ManagedReplication, ExternalHTTP: opts.ExternalHTTP, Machine: opts.Machine,
		MinInSync:  cmp.Or(opts.Config, new(topology.Config)).MinInSync,
		Partitions: cmp.Or(opts.wanted.PartitionCount, opts.BootstrapPartitionCount, DefaultPartitionCount),
	})
}

func (ck *Plane) buildMonitoring() {
	node := ck.node
	view := apiNode{ck}
	recorded := ck.Settings()
	recorded.SetFields("clusterkit", ck.opts.Options)
	ck.api = httpapi.NewAPI(ck.life.Running(), httpapi.Config{
		NodeID: node.ID, Node: view, Checks: view, Operator: view, Gate: apiGate{ck.gate, ck.membership},
		AddressBook: node.AddressBook, Client: ck.dialer.Unchecked, Gatherer: ck.opts.Gatherer, Settings: recorded,
	})
	ck.metrics = &Metrics{
		Registerer: ck.opts.Registerer, NodeID: node.ID, Seen: NewMapCounters(node.Joined), Requests: ck.api.Requests,
		Map: node.Map, HoldsLease: node.HoldsLease, OwnCopies: ck.data.OwnCopies, Session: node.Session, AddressBook: node.AddressBook,
		Links: ck.health.Links, Degraded: ck.monitor, Hooks: ck.hooks, Certificates: ck.certificates, Logs: ck.logs,
		Failures: ck.data.Failures, Losses: ck.data.Losses, DB: newDBMetrics(), Identity: node.Dir.Identity,
	}
}

// published is called by the state machine after each change of the map.
func (ck *Plane) published(prev, next *topology.Map) {
	if local.Servable(next) == nil {
		return
	}
	prev = local.Servable(prev)
	ck.metrics.Seen.Observe(prev, next)
	if prev != nil && prev.Config != next.Config && ck.node.Joined(prev) {
		ck.node.Log.Info("the number of copies has changed", "replication_factor", next.Config.ReplicationFactor, "min_in_sync", next.Config.MinInSync)
	}
	if _, live := state.SessionOf(next, ck.opts.NodeID, ck.node.Process); live { // Raft replays older maps
		ck.data.Losses.Observe(prev, next)
	}
	ck.hooks.Observe(prev, next)
	ck.data.ObserveReadiness(next)
	ck.events.observe(next)
	ck.node.Watchers.Publish(next)
	ck.api.Changed.Notify()
	ck.life.Notify()
}
