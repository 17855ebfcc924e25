package release

import (
	"github.com/skshohagmiah/clusterkit/internal/base/protocol"
	"github.com/skshohagmiah/clusterkit/internal/testkit/mutation"
)

// The edits in this file act only in a process with the name editedName. So one compilation of a
// release gives both its own programs and [EditedNode]. No edit changes a format.
const (
	editedName = "kvnode-edited"
	isEdited   = `filepath.Base(os.Args[0]) == "` + editedName + `"`
)

// edits returns the edits for the source of a release.
func (r Release) edits() []mutation.Edit {
	raftFile := "clusterkit/internal/raftnode/store.go" // the path is that of the releases
	if r.Protocol == 0 {
		raftFile = "clusterkit/raftstore.go"
	}
	if r.Commit == Protocol6 {
		raftFile = "clusterkit/internal/control/raftnode/store.go"
	}
	edits := []mutation.Edit{{File: raftFile, Old: "\tc.TrailingLogs =", New: eagerSnapshots + "\tc.TrailingLogs ="}}
	if r.Protocol >= protocol.Transactions {
		edits = append(edits, r.stallingCoordinator()...)
	}
	if r.Protocol >= protocol.Groups {
		edits = append(edits, r.leavingSender())
	}
	if r.Protocol >= protocol.LargeRequests {
		edits = append(edits, stallAfterStaging)
	}
	return edits
}

const eagerSnapshots = `	if ` + isEdited + ` {
		c.SnapshotThreshold, c.SnapshotInterval = 1, 200*time.Millisecond
	}
`

// stallingCoordinator returns the edits that make transactions hang.
func (r Release) stallingCoordinator() []mutation.Edit {
	// The path and the field are those of the release, not of this tree.
	file := "kvstore/internal/core/txn/coordinator.go"
	writes := "c.plan.Writes"
	if r.Protocol < protocol.Groups {
		file = "kvstore/internal/txn/coordinator.go"
		writes = "c.request.Writes"
	}
	if r.Protocol >= protocol.LargeRequests {
		writes = "c.requests.Writes"
	}
	stall := `func (c *coordinator) stall(stage string) {
	if ` + isEdited + ` {
		if key := string(c.parts[0].wants[0].Key); strings.HasSuffix(key, stage) && ` + writes + ` {
			println("stalled: " + key[strings.Index(key, "db"):][:4] + stage)
			if task, shared := c.cluster.(interface{ Leave() }); shared {
				task.Leave()
			}
			select {}
		}
	}
}

`
	return []mutation.Edit{
		{File: file, Old: "\tdecide := c.decide(id, locks)\n", New: "\tc.stall(\"undecided\")\n\tdecide := c.decide(id, locks)\n"},
		{File: file, Old: "\tcase decide.answered:\n", New: "\tcase decide.answered:\n\t\tc.stall(\"committed\")\n"},
		{File: file, Old: "import (\n", New: "import (\n\t\"os\"\n\t\"path/filepath\"\n\t\"strings\"\n"},
		{File: file, Old: "type coordinator struct", New: stall + "type coordinator struct"},
	}
}

// stallAfterStaging makes a large request hang between its last staged write and its decision.
var stallAfterStaging = mutation.Edit{
	File: "kvstore/internal/core/txn/large.go",
	Old:  "\tdecide := &Step{",
	New:  "\tc.stall(\"staged\")\n\tdecide := &Step{",
}

// leavingSender lets a coordinator move to a goroutine of its own before it hangs. The coordinators
// of a node share one, so the others would hang too.
func (r Release) leavingSender() mutation.Edit {
	file := "kvstore/internal/core/route/sender.go"
	if r.Protocol <= protocol.LargeRequests {
		file = "kvstore/internal/core/route/steps.go"
	}
	return mutation.Edit{
		File: file,
		Old:  "func (s *stepSender) Do(",
		New:  "func (s *stepSender) Leave() { s.uncancelled.Task.Leave() }\n\nfunc (s *stepSender) Do(",
	}
}
