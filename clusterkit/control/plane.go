package control

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/companion"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/controller"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/data"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/datadir"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/handover"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/health"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/hooks"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/membership"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/offline"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/proposal"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/transport"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/internal/certwatch"
	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/logqueue"
	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// Plane is the control plane of one node. Its methods may be called concurrently.
type Plane struct {
	opts settings
	// returning is true if the data directory already belonged to a cluster when it was
	// opened.
	returning bool
	// node is what all parts share, and life is its Life.
	node *local.Node
	life *local.Lifecycle

	// The connections.
	dialer    *transport.Dialer
	ports     *transport.Ports
	gate      *transport.Gate
	forwarder *transport.Forwarder
	// requests has the running requests of the application's routes and endpoints.
	requests wait.Requests
	// peers holds the connections of endpoints.
	peers *peer.Client
	// certificates is nil unless clients see a certificate of Options.GetCertificate.
	certificates *certwatch.Watcher

	// The control plane.
	proposer   *proposal.Proposer
	controller *controller.Controller
	membership *membership.Membership
	health     *health.Health
	handover   *handover.Handover
	companion  *companion.Keeper
	monitor    *degraded.Monitor

	// The application's functions and data.
	hooks *hooks.Runner
	fence hooks.Fence
	// jobs runs the functions of WhilePrimary, and terms the primaries of a DB. A job ends first, so it can
	// still write.
	jobs, terms *handover.Tasks
	events      *eventFeeds
	data        *data.Data
	// closeStorage is Storage.Close, or nil.
	closeStorage func() error

	// What operators see. logs holds the lines until Options.Logger has written them.
	api     *httpapi.API
	metrics *Metrics
	logs    *logqueue.Queue
	// warningSource is the argument of HandleWarnings.
	warningSource atomic.Pointer[func() []string]
	recorded      diagnostic.Settings
}

// New validates the options and locks the data directory. It does not start or listen yet.
func New(o Options) (*Plane, error) {
	opts, err := o.resolve()
	if err != nil {
		return nil, err
	}
	if !opts.Bootstrap && len(opts.joinAddrs) == 0 && !datadir.Exists(opts.DataDir) {
		return nil, errNoCluster(opts.DataDir)
	}
	if err := datadir.CheckNotReplicated(opts.DataDir); err != nil {
		return nil, err
	}
	dir, err := datadir.Open(opts.DataDir, opts.NodeID)
	if err != nil {
		return nil, err
	}
	ck, err := build(opts, dir)
	if err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	ck.hooks.Cursor, err = hooks.OpenCursor(opts.DataDir, ck.node.StoreID, ck.node.Log)
	if err = errors.Join(err, opts.checkPurpose(dir.Identity())); err == nil {
		err = ck.membership.CheckUpgrade()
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
	return fmt.Errorf("%w: DataDir %q has no data: set Bootstrap on the first node of a new cluster, or JoinAddr to the HTTP address of a node of the cluster", fault.ErrNoCluster, dir)
}

// Returning reports whether the data directory already belonged to a cluster before [Plane.Start].
func (ck *Plane) Returning() bool { return ck.returning }

// CheckDataDir returns an error that matches [fault.ErrDataDir] if this program does not know the
// format of a data directory. It writes nothing, and accepts a missing directory.
// [New] begins with the same check. Call it if you write into the directory earlier.
func CheckDataDir(path string) error {
	if err := datadir.CheckNotReplicated(path); err != nil {
		return err
	}
	_, err := datadir.Read(path)
	return err
}

// Converted reports whether the cluster began with release 0.0.1, whose data directories
// [Plane.Start] converts. A node that joins knows this before it has a map.
func (ck *Plane) Converted() bool { return ck.node.Dir.Converted() }

// Check is like [Options.Validate], and also compares the options with the data directory.
func (o Options) Check() error {
	s, err := o.resolve()
	if err != nil {
		return err
	}
	if err := datadir.CheckNotReplicated(s.DataDir); err != nil {
		return err
	}
	id, err := datadir.Inspect(s.DataDir, s.NodeID)
	if err != nil {
		return err
	}
	if _, err := hooks.OpenCursor(s.DataDir, id.Store, s.Logger); err != nil {
		return err
	}
	return s.checkPurpose(id)
}

// checkPurpose checks that the node has a cluster to return to, to create or to join,
// and that the options match it.
func (s *settings) checkPurpose(id datadir.Identity) error {
	if err := offline.CheckFinished(s.DataDir, id); err != nil {
		return err
	}
	if id.ClusterUUID == "" && !s.Bootstrap && len(s.joinAddrs) == 0 {
		return errNoCluster(s.DataDir)
	}
	if id.Founder {
		caller, err := datadir.CalledBy(s.DataDir)
		if err != nil {
			return err
		}
		if caller != "" {
			return datadir.SecondCluster(s.DataDir, s.NodeID, caller)
		}
	}
	if id.Config != nil {
		if reason := state.ConfigContradiction(s.wanted, *id.Config); reason != "" {
			return fmt.Errorf("%w %s", fault.ErrOptions, reason)
		}
	}
	return nil
}

// Options returns a copy of the options of this node, with the hosts of its addresses and other defaults
// filled in.
func (ck *Plane) Options() Options {
	o := ck.opts.Options
	o.Services = maps.Clone(o.Services)
	o.TrustedOrigins = slices.Clone(o.TrustedOrigins)
	if o.Config != nil {
		o.Config = new(*o.Config)
	}
	return o
}

// Logger returns [Options.Logger] behind the log queue of this node, so its calls do not wait for the
// output.
func (ck *Plane) Logger() *slog.Logger { return ck.logs.Logger(ck.opts.Logger) }

// Started reports whether the node was started or stopped.
func (ck *Plane) Started() bool { return ck.life.IsStarted() || ck.life.IsStopping() }

// Monitor returns what knows which nodes are degraded. The engine adds its own findings to it.
func (ck *Plane) Monitor() *degraded.Monitor { return ck.monitor }

// Settings returns the settings that the node reports for a debug bundle. The store adds its own.
func (ck *Plane) Settings() *diagnostic.Settings { return &ck.recorded }
