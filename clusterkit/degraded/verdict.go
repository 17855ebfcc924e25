// Package degraded finds the nodes that run but work badly, and decides what the cluster does without them.
//
// Several detectors each produce a [Finding] about a node. A [Monitor] turns findings into a [Verdict],
// which lasts until a [Probation] has passed. The nodes exchange their verdicts in a [Report], so all
// have about the same [Set]. The methods of Set are the one policy for all reasons.
//
// A verdict is advice. It leads only to handovers and to changes of in-sync sets, which are safe at
// any time. "Degraded nodes" in clusterkit/DESIGN.md explains the rules.
package degraded

import "fmt"

// Reason names the detector that has found a node degraded. Metrics and the status show it.
type Reason string

// The reasons.
const (
	SlowDisk         Reason = "slow_disk"
	SlowNetwork      Reason = "slow_network"
	SlowAcks         Reason = "slow_acknowledgements"
	SlowReads        Reason = "slow_reads"
	Starved          Reason = "cpu_starvation"
	RepeatedFailures Reason = "repeated_failures"
	LowSpace         Reason = "low_disk_space"
	FailingStorage   Reason = "failing_storage"
)

// severity ranks the harm that a node does to a partition. If a partition needs a degraded
// replica, it takes the least harmful one.
type severity int

const (
	healthy severity = iota
	// slow nodes delay requests.
	slow
	// unreliable nodes stop a partition for a second now and then.
	unreliable
	// unwritable nodes fail writes.
	unwritable
)

func (r Reason) severity() severity {
	switch r {
	case "":
		return healthy
	case RepeatedFailures:
		return unreliable
	case LowSpace, FailingStorage:
		return unwritable
	default:
		return slow
	}
}

// Finding is what a detector observes at one moment. The zero value means that the node is healthy.
type Finding struct {
	Reason Reason `json:"reason"`
	// Detail is a clause for operators, such as "its disk has 340 MiB free".
	Detail string `json:"detail,omitempty"`
}

// Verdict says that a node is degraded.
type Verdict struct {
	Node string `json:"node"`
	// Finding is the first one with the current reason.
	Finding
	// Recovering is set if the cause has ended, and only the probation remains.
	Recovering bool `json:"recovering,omitempty"`
}

// Warning describes the verdict to an operator, with the fix.
func (v Verdict) Warning() string {
	next := v.Reason.fix()
	if v.Recovering {
		next = "it shows no fault at present, and resumes them after its probation"
	}
	return fmt.Sprintf("%s is degraded (%s): %s. It gives up its roles where min-in-sync allows: %s", v.Node, v.Reason, v.Detail, next)
}

func (r Reason) fix() string {
	switch r {
	case SlowDisk:
		return "check its disk for competing I/O, throttling and device errors"
	case Starved:
		return "check its CPU limit, swapping, and the load on its host"
	case RepeatedFailures:
		return "look for crashes and hangs in its log; a clean restart ends its probation"
	case LowSpace:
		return "free up space, or enlarge its disk"
	case SlowReads:
		return "check its storage, and the memory that it has for caches"
	case FailingStorage:
		return "repair its storage"
	default:
		return "check its storage, its network bandwidth, and the load on its host"
	}
}
