package release

import "github.com/skshohagmiah/clusterkit/test/kit/mutation"

// The edits in this file act only in a process with the name editedName. So one compilation of the
// release gives both its own programs and [EditedNode]. No edit changes a format.
const (
	editedName = "kvnode-edited"
	isEdited   = `filepath.Base(os.Args[0]) == "` + editedName + `"`
)

// The paths are those of the last release, and may differ from those of this tree.
const (
	raftFile        = "clusterkit/internal/control/raftnode/store.go"
	coordinatorFile = "kvstore/internal/core/txn/coordinator.go"
	largeFile       = "kvstore/internal/core/txn/large.go"
	senderFile      = "kvstore/internal/core/route/sender.go"
)

// edits change the source of the last release.
var edits = []mutation.Edit{
	{File: raftFile, Old: "\tc.TrailingLogs =", New: eagerSnapshots + "\tc.TrailingLogs ="},

	{File: coordinatorFile, Old: "\tdecide := c.decide(id, locks)\n", New: "\tc.stall(\"undecided\")\n\tdecide := c.decide(id, locks)\n"},
	{File: coordinatorFile, Old: "\tcase decide.answered:\n", New: "\tcase decide.answered:\n\t\tc.stall(\"committed\")\n"},
	{File: coordinatorFile, Old: "import (\n", New: "import (\n\t\"os\"\n\t\"path/filepath\"\n\t\"strings\"\n"},
	{File: coordinatorFile, Old: "type coordinator struct", New: stall + "type coordinator struct"},
	{File: senderFile, Old: "func (s *stepSender) Do(", New: leave + "func (s *stepSender) Do("},
	{File: largeFile, Old: "\tdecide := &Step{", New: "\tc.stall(\"staged\")\n\tdecide := &Step{"},
}

const eagerSnapshots = `	if ` + isEdited + ` {
		c.SnapshotThreshold, c.SnapshotInterval = 1, 200*time.Millisecond
	}
`

// stall makes a transaction hang if its keys end in the name of the stage.
const stall = `func (c *coordinator) stall(stage string) {
	if ` + isEdited + ` {
		if key := string(c.parts[0].wants[0].Key); strings.HasSuffix(key, stage) && c.requests.Writes {
			println("stalled: " + key[strings.Index(key, "db"):][:4] + stage)
			if task, shared := c.cluster.(interface{ Leave() }); shared {
				task.Leave()
			}
			select {}
		}
	}
}

`

// leave lets a coordinator move to a goroutine of its own before it hangs. The coordinators of a
// node share one, so the others would hang too.
const leave = "func (s *stepSender) Leave() { s.uncancelled.Task.Leave() }\n\n"
