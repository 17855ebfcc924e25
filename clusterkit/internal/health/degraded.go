package health

import (
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
)

// This file connects a node to package degraded. slownodes.go applies the verdicts to Raft, package
// handover to the primaries, and the controller to the placement.

// degradation is what a node needs to act on the verdicts.
type degradation struct {
	// checkLeadership and checkPrimaries wake the goroutines that give up these roles. Each has one slot.
	checkLeadership, checkPrimaries chan struct{}
	// slowDisks is the last argument of AvoidSlowNodes, or nil.
	slowDisks atomic.Pointer[[]string]
	// last is the set at the previous decision. Only followVerdicts uses it.
	last degraded.Set
}

func newDegradation() *degradation {
	return &degradation{checkLeadership: make(chan struct{}, 1), checkPrimaries: make(chan struct{}, 1)}
}

func (d *degradation) reportedDisks() []string {
	if nodes := d.slowDisks.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// followVerdicts is called after each decision of the monitor. mustFollow is set while the links of
// this node forbid it to lead Raft.
func (h *Health) followVerdicts(mustFollow bool) {
	d, set := h.degradation, h.Degraded.Set()
	hasChanged := h.logVerdicts(d.last, set)
	// The handovers get a head start. A slow leader may lose its session in the election, and the
	// writes that it still had would end with an unknown outcome.
	isNewlyDegraded := set.Has(h.ID) && !d.last.Has(h.ID)
	d.last = set
	if hasChanged {
		h.Life.Notify()
	}
	if hasChanged || set.Has(h.ID) {
		wake(d.checkPrimaries)
	}
	if mustFollow || (hasChanged || len(set) > 0) && !isNewlyDegraded {
		wake(d.checkLeadership)
	}
}

func wake(signal chan<- struct{}) {
	select {
	case signal <- struct{}{}:
	default:
	}
}

// logVerdicts logs the differences between two sets, and reports whether there are any.
func (h *Health) logVerdicts(before, now degraded.Set) (differ bool) {
	for _, id := range now.Nodes() {
		if v := now[id]; v.Reason != before[id].Reason {
			h.Log.Warn("a node is degraded, and gives up its roles", "degraded_node", id, "reason", string(v.Reason), "detail", v.Detail)
			differ = true
		}
	}
	for _, id := range before.Nodes() {
		if !now.Has(id) {
			h.Log.Info("a node is no longer degraded", "degraded_node", id)
			differ = true
		}
	}
	return differ
}

func (h *Health) degradedWarnings() (warnings []string) {
	for _, v := range h.Degraded.Set().Running(h.Map()) {
		if v.Reason != degraded.SlowNetwork { // package links describes that in more detail
			warnings = append(warnings, v.Warning())
		}
	}
	return warnings
}
