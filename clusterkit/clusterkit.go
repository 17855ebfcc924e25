package clusterkit

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/addresses"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/copier"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/failures"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/handover"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/leadership"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/lease"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/ledger"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/metrics"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replica"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/replication"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/voters"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/wait"
	"github.com/skshohagmiah/clusterkit/internal/base/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/base/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/internal/base/logqueue"
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/degraded"
	"github.com/skshohagmiah/clusterkit/internal/peer"
)

// ClusterKit is one node of a cluster. Its methods may be called concurrently.
type ClusterKit struct {
	opts    settings
	dir     *datadir.Dir
	storeID string
	// process is a random ID of this process: the hash of the secret, which only this
	// process and its companion know.
	process, secret string
	// returning is true if the data directory already belonged to a cluster when it was
	// opened.
	returning bool
	clock     Clock
	log       *slog.Logger
	api       *httpapi.API
	// logs holds the lines of log until Options.Logger has written them.
	logs *logqueue.Queue

	state       *state.Machine
	watch       *state.Watchers
	hooks       *hooks.Runner
	fence       hooks.Fence
	events      *eventFeeds
	handover    *handover.Handover
	tasks       *primaryTasks
	session     *lease.Client
	controller  *controller
	founder     *founder
	voteGate    *raftnode.VoteGate
	proposer    *proposer
	leadership  *leadership.Leadership
	addressBook *addresses.Book
	addresses   addresses.File
	links       *links.Monitor
	// copier is nil unless the application has called NewDB or CopyPartitions.
	copier atomic.Pointer[copier.Copier]
	monitorHolder
	degradation *degradation
	// dialer opens all connections of this node.
	dialer *links.Dialer
	// network is names, or else the network of the application. names is then nil.
	network Network
	names   *dnscache.Cache
	// callsHTTP is set once the application has connected to the HTTP port of another node.
	callsHTTP atomic.Bool
	// identity is nil without a Token.
	identity *identity.Keyring
	// certificates is nil unless clients see a certificate of Options.GetCertificate.
	certificates *certwatch.Watcher
	// http is used for nodes of which only the HTTP address is known.
	http *http.Client
	// forwards holds the connections of Forward.
	forwards *http.Transport
	// peers holds the connections of endpoints.
	peers *peer.Client
	// sequencer and failures serve the writes of both Replicate and a DB.
	sequencer replica.Sequencer
	failures  *failures.Tracker
	// storageCalls counts the goroutines that use the application's Storage outside of hooks.
	storageCalls wait.Group
	// host is nil unless the application has called NewDB or CopyPartitions.
	host atomic.Pointer[replica.Host]
	// db is nil unless the application has called NewDB.
	db atomic.Pointer[replication.DB]
	// ledger is nil unless that DB has durable storage.
	ledger atomic.Pointer[ledger.Ledger]
	// caughtUp is set once the node has had its data back after a restart.
	caughtUp atomic.Bool
	losses   *failures.Losses
	metrics  *metrics.Metrics
	// ready is notified whenever HoldsLease may have changed.
	ready *wait.Broadcast
	// self describes this node as configured, without its session.
	self     atomic.Pointer[Node]
	stopping atomic.Bool
	// portsClosed is set when a stopping node has finished its last HTTP request.
	portsClosed atomic.Bool
	// departing is true while this node decommissions itself.
	departing atomic.Bool
	// rollCall is the result of the last announcement. It is nil while this node has a lease.
	rollCall atomic.Pointer[rollCall]
	// warningSource is the argument of HandleWarnings.
	warningSource atomic.Pointer[func() []string]

	// ctx ends when the node stops. wg counts its goroutines, except for those that
	// wait for Raft.
	ctx            context.Context
	cancel         context.CancelFunc
	wg             sync.WaitGroup
	pendingApplies raftnode.PendingApplies
	// starting ends when a start must be aborted, at the latest with ctx.
	starting   context.Context
	abortStart context.CancelFunc
	// inCluster ends when this node can no longer be part of the cluster, at the latest
	// with ctx.
	inCluster context.Context
	leave     context.CancelFunc

	// lifecycle is a lock with one slot for starting or stopping this node.
	lifecycle chan struct{}
	started   atomic.Bool
	net       *ports
	store     *raftnode.Store

	stopOnce sync.Once
	stopErr  error
	fatalErr atomic.Pointer[error]
	done     chan struct{}
	doneOnce sync.Once
}

// NewClusterKit validates the options and locks the data directory. It does not start
// or listen yet; [ClusterKit.Start] does. The errors match [ErrOptions], [ErrDataDir]
// or [ErrNoCluster], and [ErrJoinRefused] while other nodes run release 0.0.1.
// Always stop the returned ClusterKit, even if it was never started.
func NewClusterKit(o Options) (*ClusterKit, error) {
	opts, err := o.resolve()
	if err != nil {
		return nil, err
	}
	if !opts.Bootstrap && len(opts.joinAddrs) == 0 && !datadir.Exists(opts.DataDir) {
		return nil, errNoCluster(opts.DataDir)
	}
	dir, err := datadir.Open(opts.DataDir, opts.NodeID)
	if err != nil {
		return nil, err
	}
	ck, err := build(opts, dir)
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	ck.hooks.Cursor, err = hooks.OpenCursor(opts.DataDir, ck.storeID, ck.log)
	if err = errors.Join(err, opts.checkPurpose(dir.Identity())); err == nil {
		err = ck.checkConversion()
	}
	if err == nil {
		err = ck.metrics.Register()
	}
	if err != nil {
		ck.logs.Close()
		return nil, errors.Join(err, dir.Close())
	}
	return ck, nil
}

func errNoCluster(dir string) error {
	return fmt.Errorf("%w: DataDir %q has no data: set Bootstrap on the first node of a new cluster, or JoinAddr to the HTTP address of a node of the cluster", ErrNoCluster, dir)
}

// Returning reports whether the data directory already belonged to a cluster before
// [ClusterKit.Start]. In that case the other nodes rely on the application's data on
// this node, so an application that keeps them in the same place must find them there.
func (ck *ClusterKit) Returning() bool { return ck.returning }

// build creates the parts of the node. Nothing runs yet.
func build(opts settings, dir *datadir.Dir) (*ClusterKit, error) {
	ck := &ClusterKit{opts: opts, dir: dir, storeID: opts.storeOn(dir), secret: companion.NewSecret(), returning: dir.Identity().ClusterUUID != "", clock: opts.Clock, done: make(chan struct{}), ready: wait.NewBroadcast(), lifecycle: make(chan struct{}, 1)}
	ck.process = companion.ProcessID(ck.secret)
	if opts.Token != "" {
		var err error
		if ck.identity, err = identity.NewKeyring(opts.NodeID, opts.hosts(), opts.Token); err != nil {
			return nil, err
		}
	}
	ck.ctx, ck.cancel = context.WithCancel(context.Background())
	ck.starting, ck.abortStart = context.WithCancel(ck.ctx)
	ck.inCluster, ck.leave = context.WithCancel(ck.ctx)
	ck.logs = logqueue.Open(opts.Logger)
	ck.log = ck.logs.Logger(opts.Logger).With("node", opts.NodeID)
	if ck.identity != nil && opts.GetCertificate != nil {
		ck.certificates = certwatch.New(opts.GetCertificate, opts.hostNames.With(opts.advertiseHTTP), ck.log)
		ck.identity.GetCertificate = ck.certificates.GetCertificate
	}
	ck.state = &state.Machine{Published: ck.published, Failed: ck.fail}
	ck.watch = state.NewWatchers(ck.state.Map)
	ck.addressBook, ck.addresses = &addresses.Book{State: ck.state}, addresses.NewFile(opts.DataDir, ck.log)
	ck.cacheNames()
	ck.dialer = links.NewDialer(ck.dialNetwork)
	monitor := degraded.NewMonitor(opts.NodeID)
	ck.monitorHolder = degraded.Hold(monitor)
	ck.degradation = newDegradation()
	ck.links = newMonitor(ck)
	ck.leadership = &leadership.Leadership{Links: ck.links}
	ck.http = &http.Client{Transport: &http.Transport{DialContext: anyNode{ck}.DialContext, DisableKeepAlives: true}}
	ck.forwards = newForwards(ck)
	ck.peers = peer.NewClient(ck.DialContext, ck.clusterUUID)
	ck.failures = failures.NewTracker(ck.log)
	ck.losses = failures.NewLosses(ck.log)
	ck.proposer = newProposer(ck.state, &ck.pendingApplies)
	ck.hooks = hooks.NewRunner(opts.NodeID, ck.storeID, ck.joined, ck.log)
	if !opts.ManagedReplication && !opts.ExplicitAcknowledge {
		ck.hooks.Acknowledge = ck.copied
	}
	if !opts.ManagedReplication {
		ck.hooks.MinMapVersion, ck.hooks.StillRunning = ck.minMapVersion, ck.stillRunning
	}
	ck.hooks.Fence = &ck.fence
	ck.hooks.Node = hooks.Node{Map: ck.Map, HoldsLease: ck.HoldsLease, HasLeft: ck.hasLeft, Confirmed: ck.minMapVersion, FenceChanged: ck.ready.Notify}
	if opts.ManagedReplication {
		ck.hooks.Node.Rebuild = ck.rebuild
	}
	ck.events = &eventFeeds{joined: ck.joined, log: ck.log}
	ck.handover = &handover.Handover{
		NodeID: opts.NodeID, Degraded: monitor, Log: ck.log,
		Transfer: func(ctx context.Context, req state.TransferRequest) error {
			return ck.Transfer(ctx, TransferRequest(req))
		},
	}
	ck.tasks = &primaryTasks{log: ck.log, last: make(map[int]*primaryTask)}
	ck.session = &lease.Client{
		Self: func() Node { return *ck.self.Load() }, Dir: dir, State: ck.state, Clock: ck.clock, Log: ck.log,
		Propose: ck.proposer.propose, Renew: ck.renewAnywhere, Applied: ck.appliedIndex, Confirm: ck.hooks.ConfirmedVersion,
		AwaitMap: ck.awaitMap, Changed: ck.ready.Notify, DropCopies: !opts.ManagedReplication,
		StaysOut: func() bool { return ck.links.State().Role().Out },
	}
	ck.controller = &controller{
		state: ck.state, addressBook: ck.addressBook, proposer: ck.proposer, clock: ck.clock, log: ck.log, watch: ck.watch,
		serverID: raft.ServerID(ck.serverID()), managed: opts.ManagedReplication,
		reReplicationDelay: opts.ReReplicationDelay, serverTimeouts: voters.DefaultTimeouts,
		leadership:       ck.leadership,
		degraded:         monitor,
		epochsAbove:      dir.Identity().EpochsAbove,
		converted:        dir.Converted,
		wantsSession:     ck.wantsSession,
		bootstrapCommand: func() state.Bootstrap { return bootstrapCommand(dir) },
	}
	ck.proposer.precheck, ck.proposer.amend = ck.controller.precheck, ck.controller.amendForked
	ck.setAddresses(opts.RaftAddr, opts.HTTPAddr)
	ck.founder = newFounder(ck.serverID(), opts.Bootstrap && !ck.returning, len(ck.joinAddrs()) == 0, ck.log)
	ck.voteGate = raftnode.NewVoteGate(raft.ServerID(ck.serverID()), ck.dir.Identity().Protocol, ck.addressBook.Voters, ck.registered)
	ck.api = newAPI(ck)
	ck.metrics = &metrics.Metrics{
		Registerer: opts.Registerer, NodeID: opts.NodeID, Seen: metrics.NewMapCounters(ck.joined), Requests: ck.api.Requests,
		Map: ck.Map, HoldsLease: ck.HoldsLease, OwnCopies: ck.ownCopies, Session: ck.session, AddressBook: ck.addressBook,
		Links: ck.links, Degraded: monitor, Hooks: ck.hooks, Certificates: ck.certificates, Logs: ck.logs, Failures: ck.failures, Losses: ck.losses,
	}
	return ck, nil
}

// setAddresses records the addresses that this node advertises, with the ports on which
// it listens.
func (ck *ClusterKit) setAddresses(raftAddr, httpAddr string) {
	_, raftPort, _ := net.SplitHostPort(raftAddr)
	_, httpPort, _ := net.SplitHostPort(httpAddr)
	ck.self.Store(&Node{
		ID:       ck.opts.NodeID,
		Name:     ck.opts.NodeName,
		IP:       net.JoinHostPort(ck.opts.advertiseHTTP, httpPort),
		RaftAddr: net.JoinHostPort(ck.opts.advertiseRaft, raftPort),
		Store:    ck.storeID,
		RaftID:   ck.serverID(),
		Process:  ck.process,
		Protocol: protocol.Latest,
		Zone:     ck.opts.Zone,
		Weight:   max(1, ck.opts.Weight),
		Services: ck.opts.Services,

		ReReplicationDelay: ck.opts.ReReplicationDelay,
	})
}

// Start starts the node and waits until lookups work: the node holds its lease, and every
// partition has a primary. That is the same whether it creates a cluster, joins one or
// returns to one.
//
// Nodes may start in any order, so Start does not insist. It waits two seconds for nodes
// that it needs and that do not answer, and up to ten seconds if they answer. It then
// logs a warning and returns nil, and the node continues in the background: see
// [ClusterKit.Ready]. If the cluster refuses the node, [ClusterKit.Done] reports it.
//
// If Start returns an error, the node is stopped. The error matches [ErrJoinRefused] if
// the node already runs on another copy of its data directory: see [Fork].
func (ck *ClusterKit) Start() error {
	if err := ck.StartInBackground(); err != nil {
		return err
	}
	return ck.awaitCluster()
}

// StartInBackground is like [ClusterKit.Start], but a node that joins a cluster or returns
// to one does not wait until lookups work. It is for servers that have work to do
// meanwhile, and for programs that start several nodes.
func (ck *ClusterKit) StartInBackground() error {
	bootstrapped, err := ck.start()
	if err == nil && bootstrapped {
		if err = ck.awaitRole(); err != nil {
			return errors.Join(err, ck.Stop())
		}
	}
	return err
}

func (ck *ClusterKit) start() (bootstrapped bool, err error) {
	ck.lifecycle <- struct{}{}
	defer func() { <-ck.lifecycle }()
	switch {
	case ck.stopping.Load():
		return false, ErrStopped
	case ck.started.Load():
		return false, errors.New("clusterkit is already started")
	}
	ck.started.Store(true)
	ck.hooks.Seal()
	ck.events.start(ck.ctx)
	if bootstrapped, err = ck.run(); err != nil {
		return false, errors.Join(err, ck.tearDown(context.Background()))
	}
	return bootstrapped, nil
}

// run starts the parts in the order of their dependencies.
func (ck *ClusterKit) run() (bootstrapped bool, err error) {
	if ck.net, err = listen(ck); err != nil {
		return false, err
	}
	if err := ck.convert(); err != nil {
		return false, err
	}
	raftLog := raftnode.NewLogger(ck.log, slog.LevelWarn)
	if ck.store, err = raftnode.OpenStore(ck.dir.RaftDir(), ck.fail, raftLog); err != nil {
		return false, err
	}
	empty, err := ck.store.Empty()
	if err != nil {
		return false, err
	}
	// Raft blocks on this channel; the buffer only eases its shutdown.
	notify := make(chan bool, 8)
	id := ck.serverID()
	ck.addressBook.Self, ck.addressBook.Remembered = ck.net.streams.PeerAddr(), ck.addresses.Load()
	// Other nodes that look for a cluster or a twin can already ask this node.
	ck.net.serve(ck)
	if !empty {
		if err := ck.refuseTwin(); err != nil {
			return false, err
		}
	}
	r, err := ck.store.StartRaft(id, ck.state, ck.net.transport(ck, raftnode.NewLogger(ck.log, slog.LevelDebug)), notify, raftLog)
	if err != nil {
		return false, err
	}
	ck.proposer.raft, ck.proposer.client = r, ck.net.client
	ck.controller.raft, ck.controller.transport = r, ck.net.raft
	ck.addressBook.Raft.Store(r)
	if err := ck.startStorageCheck(); err != nil {
		return false, err
	}
	if err := ck.dir.Update(func(id *datadir.Identity) { id.Starts++ }); err != nil {
		return false, err
	}
	if empty {
		if bootstrapped, err = ck.bootstrapOrJoin(); err != nil {
			return false, err
		}
	}
	ck.pendingApplies.Run(func() { ck.controller.run(ck.inCluster, notify) })
	ck.wg.Go(func() { ck.resign(r) })
	ck.wg.Go(func() { ck.hooks.Cursor.Run(ck.ctx) })
	ck.wg.Go(ck.announce)
	ck.wg.Go(func() { ck.links.Run(ck.inCluster, ck.takeRole) })
	ck.wg.Go(func() { ck.keepYielding(ck.inCluster, r) })
	ck.wg.Go(func() { ck.watchDisk(ck.inCluster, r) })
	if !ck.awaitsSurvivors() {
		ck.wg.Go(func() { ck.voteGate.Expire(ck.ctx) })
	}
	maps := ck.watch.Watch(ck.ctx)
	ck.wg.Go(func() { ck.addresses.Follow(maps) })
	ck.wg.Go(ck.keepNames)
	ck.wg.Go(ck.recordProtocol)
	ck.wg.Go(func() { ck.confirmDepartures(ck.inCluster) })
	ck.session.Start(ck.inCluster, ck.fail)
	if ck.certificates != nil {
		ck.wg.Go(func() { ck.certificates.Run(ck.ctx) })
	}
	if c := ck.copier.Load(); c != nil {
		ck.wg.Go(func() { c.Run(ck.ctx) })
	}
	if ck.opts.Companion {
		ck.wg.Go(ck.runCompanion)
	}
	if ck.tasks.seal() {
		ck.wg.Go(ck.runTasks)
	}
	if !ck.opts.ManagedReplication {
		changes := ck.watch.Watch(ck.ctx)
		ck.wg.Go(func() { ck.handover.Run(ck.ctx, changes, ck.degradation.checkPrimaries) })
	}
	// A node that was accepted but did not register in time was removed again, and has
	// to join again.
	if id := ck.dir.Identity(); !id.Founder && (empty || id.Incarnation == 0) {
		ck.wg.Go(ck.join)
	}
	return bootstrapped, nil
}
