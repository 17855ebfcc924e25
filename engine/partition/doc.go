// Package partition implements the replication protocol of one partition on one
// node, as a pure state machine. Its inputs are views from the control plane,
// messages, ticks and finished fsyncs. Its outputs are messages, log writes and
// committed entries. It has no clock, no I/O and no goroutine. So a simulator can
// run it through any schedule of crashes and lost messages, and replay it exactly.
//
// The protocol is primary-backup with an external configuration service
// (PacificA, Lin et al. 2008; Kafka's in-sync replicas). The control plane
// names one primary per epoch and the set of in-sync members. An entry is
// committed when every member of the acknowledgement set has it on disk. That set
// contains at least the in-sync members. The other members are learners, which catch
// up before they become in-sync. engine/DESIGN.md argues why no acknowledged write is
// lost.
//
// A replica goes through these roles:
//
//	            view names it primary
//	          of an epoch above its promise        promise on disk
//	Follower ------------------------------> Activating ---------> Recovering
//	  ^  ^                                       |                 ^   |
//	  |  |      a higher epoch is seen           | log not proven  |   | its first entry (a no-op)
//	  |  +----------------------- any role       v                 |   | is committed
//	  |                                      Surveying ------------+   v
//	  +------------------- Relinquished <--------+------------------ Serving
//	     a higher epoch      another log reaches further, or
//	                         drained and handed over (irrevocable)
//
// A primary whose process has just started compares its log with those of the other
// in-sync members first, because its disk may have lost entries. See survey.go.
//
// A primary that is probably cut off from most of its peers goes from Recovering or
// Serving to Relinquished without draining. See abdicate.go.
package partition
