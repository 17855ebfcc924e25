package golden

import (
	"bytes"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/release"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// The tests in this file are about release 0.0.1, whose directories a node converts at its first start.

// unpackSingle prepares this tree's kvnode on the directory of a single node of release 0.0.1.
// The node runs in the given place.
func unpackSingle(t *testing.T, name, dir string, partitions string, place localcluster.Place) (*cluster, *storeData) {
	t.Helper()
	data := &storeData{}
	archive{release.All[0], name}.unpackInto(t, dir, data)
	place.DataDir = filepath.Join(dir, "node-1")
	return newCluster(t, localcluster.Options{
		Nodes: 1,
		Dir:   t.TempDir(),
		Env:   []string{"PARTITION_COUNT=" + partitions, "COMPANION=false"},
		Place: func(string) (localcluster.Place, error) { return place, nil },
	}), data
}

// wantExit starts a node, which must exit with the reason.
func (c *cluster) wantExit(node int, reason string) {
	c.t.Helper()
	n := c.Nodes()[node]
	_ = n.Start(c.ctx) // the node exits before or after it responds
	must(c.t, "wait for the exit", c.AwaitEnd(c.ctx, node))
	log := strings.TrimSpace(n.LogTail())
	if lastLine := log[strings.LastIndex(log, "\n")+1:]; !strings.Contains(lastLine, reason) {
		c.t.Fatalf("the node has not exited with %q:\n%s", reason, log)
	}
}

// tableWith returns the table of the first node that contains a text, or "".
func (c *cluster) tableWith(text string) (name string, content []byte) {
	c.t.Helper()
	tables, err := filepath.Glob(filepath.Join(c.Nodes()[0].DataDir, "kv", "data", "*.sst"))
	must(c.t, "list the tables", err)
	for _, name := range tables {
		content, err := os.ReadFile(name)
		must(c.t, "read a table", err)
		if bytes.Contains(content, []byte(text)) {
			return name, content
		}
	}
	return "", nil
}

// Release 0.1.0 has no converter. It has marked the large values as corrupt, and then exited.
func TestConversionAfterTheWrongProgram(t *testing.T) {
	t.Parallel()
	c, data := unpackSingle(t, "single-after-0.1.0", t.TempDir(), "2", localcluster.Place{})
	c.startAll()
	c.checkStore(data)
}

func TestConversionRepairsACorruptValueFromTheWAL(t *testing.T) {
	t.Parallel()
	c, data := unpackSingle(t, "single-stopped", t.TempDir(), "1", localcluster.Place{})
	name, table := c.tableWith("<value 5>")
	must(t, "corrupt a value", os.WriteFile(name, bytes.Replace(table, []byte("<value 5>"), []byte("<valve 5>"), 1), 0o600))
	c.startAll()
	// A scan reads from a snapshot, which must not be older than the repair.
	await.True(t, "the repair", func() bool { return c.logged("a corrupt replica is repaired") > 0 })
	c.checkValues(data)
	_, err := os.Stat(filepath.Join(c.Nodes()[0].DataDir, "kv", "damaged-d6d9e75", filepath.Base(name)))
	must(t, "the old table is kept", err)
}

// memberData describes a cluster of testdata/programs/member.
type memberData struct {
	Membership string
	// State is the response to GET /state. The release has rejected one more entry of metadata. Today's
	// limit is higher, but the replay of the Raft log must still reject it.
	State string
}

// startsEmpty is what the program logs when its hook gets a partition without a source.
const startsEmpty = "starts empty"

func TestConversionOfAnApplication(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"member-stopped", "member-killed"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			data := &memberData{}
			c := newCluster(t, localcluster.Options{Binary: program(t, "member"), Dir: archive{release.All[0], name}.unpack(t, data)})
			c.startAll()
			c.checkUpgraded(data.Membership)
			for _, n := range c.Nodes() {
				if got := c.request(n, http.MethodGet, "/state", ""); got != data.State {
					t.Errorf("the state was\n%sand is now\n%s", data.State, got)
				}
			}
			if emptied := c.logged(startsEmpty); emptied > 0 {
				t.Errorf("%d partitions have started empty", emptied)
			}
		})
	}
}
