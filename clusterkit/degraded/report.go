package degraded

import (
	"slices"
	"time"
)

// Report is what a node tells all others with each ping. It is empty while all is well.
type Report struct {
	// Verdicts has the one about the sender itself, and those about nodes that fail repeatedly.
	Verdicts []Verdict `json:"verdicts,omitempty"`
	// Complaints are those of the sender's primaries.
	Complaints []Complaint `json:"complaints,omitempty"`
	// Acks is the latency that at least half of the replicas of these primaries reach.
	Acks Latency `json:"acks,omitzero"`
	// Storage is how long the sender's storage has last taken for a write, or 0 if that is unknown.
	Storage time.Duration `json:"storage_ns,omitempty"`
	// Read is the same for a read.
	Read time.Duration `json:"read_ns,omitempty"`
	// Lateness is how late the timers of the sender's process fire.
	Lateness Latency `json:"lateness,omitzero"`
	// Load is the number of bytes per second that the sender stores, or 0 if these are few.
	Load int64 `json:"load,omitempty"`
}

// IsDegraded reports whether the sender has found itself degraded.
func (r Report) IsDegraded(sender string) bool {
	return slices.ContainsFunc(r.Verdicts, func(v Verdict) bool { return v.Node == sender })
}

func (r Report) complaintAbout(node string) (Complaint, bool) {
	i := slices.IndexFunc(r.Complaints, func(c Complaint) bool { return c.Node == node })
	if i < 0 {
		return Complaint{}, false
	}
	return r.Complaints[i], true
}
