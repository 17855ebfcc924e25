package clusterkit

import (
	"log/slog"
	"maps"
)

// Options returns a copy of the options of this node, with the hosts of its addresses and
// other defaults filled in. Config is the one that the caller gave; [ClusterKit.Map] has that
// of the cluster. A storage engine uses the options to check that it can work on this node.
func (ck *ClusterKit) Options() Options {
	o := ck.opts.Options
	o.Services = maps.Clone(o.Services)
	if o.Config != nil {
		o.Config = new(*o.Config)
	}
	return o
}

// Logger returns [Options.Logger] behind the log queue of this node, so its calls do not wait
// for the output. Use it in hooks, and wherever a stalled log must not hold up the application.
func (ck *ClusterKit) Logger() *slog.Logger { return ck.logs.Logger(ck.opts.Logger) }

// Started reports whether the node was started or stopped. Hooks can no longer be added then.
func (ck *ClusterKit) Started() bool { return ck.started.Load() || ck.stopping.Load() }
