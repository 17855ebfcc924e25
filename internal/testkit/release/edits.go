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
	raftFile := "clusterkit/internal/raftnode/store.go"
	if r.Protocol == 0 {
		raftFile = "clusterkit/raftstore.go"
	}
	edits := []mutation.Edit{{File: raftFile, Old: "\tc.TrailingLogs =", New: eagerSnapshots + "\tc.TrailingLogs ="}}
	if r.Protocol >= protocol.Transactions {
		edits = append(edits, stallingCoordinator...)
	}
	return edits
}

const eagerSnapshots = `	if ` + isEdited + ` {
		c.SnapshotThreshold, c.SnapshotInterval = 1, 200*time.Millisecond
	}
`

// coordinatorFile is the path in the releases, not in this tree.
const coordinatorFile = "kvstore/internal/txn/coordinator.go"

var stallingCoordinator = []mutation.Edit{
	{File: coordinatorFile, Old: "\tdecide := c.decide(id, locks)\n", New: "\tc.stall(\"undecided\")\n\tdecide := c.decide(id, locks)\n"},
	{File: coordinatorFile, Old: "\tcase decide.answered:\n", New: "\tcase decide.answered:\n\t\tc.stall(\"committed\")\n"},
	{File: coordinatorFile, Old: "\t\"slices\"\n", New: "\t\"os\"\n\t\"path/filepath\"\n\t\"slices\"\n\t\"strings\"\n"},
	{File: coordinatorFile, Old: "func (c *coordinator) others()", New: `func (c *coordinator) stall(stage string) {
	if ` + isEdited + ` {
		if key := string(c.parts[0].wants[0].Key); strings.HasSuffix(key, stage) && c.request.Writes {
			println("stalled: " + key[strings.Index(key, "db"):][:4] + stage)
			select {}
		}
	}
}

func (c *coordinator) others()`},
}
