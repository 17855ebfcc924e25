package repository_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The commands are those of docs/start/first-cluster.md, with free ports and a longer file.
func TestTheFirstNodeGrowsAndIsKilled(t *testing.T) {
	need.Time(t)
	t.Parallel()
	p := newProgram(t)
	p.link("cmd/kvnode", "cmd/kvctl")
	const rows = 1000
	checkExport := func(export string) {
		t.Helper()
		want := map[string]string{"greeting": "hello", "ann": "1", "bob": "2"}
		for i := 1; i <= rows; i++ {
			want[fmt.Sprint("k", i)] = fmt.Sprint("v", i)
		}
		for key, value := range want {
			if !strings.Contains(export, fmt.Sprintf(`{"key":%q,"value":%q}`, key, value)) {
				t.Fatalf("%s is missing in %d lines", key, strings.Count(export, "\n"))
			}
		}
	}
	startFirst := func(settings string) {
		p.commands["node-1"] = settings + p.ports.Replace(" HTTP_ADDR=:8080 RAFT_ADDR=:9001 bin/kvnode")
		p.start("node-1")
	}

	var pid, output string
	text := p.read("docs/start/first-cluster.md")
	for _, block := range regexp.MustCompile("(?s)```bash\n(.*?)```").FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(block[1]) {
			switch node := nodeCommand.FindStringSubmatch(line); {
			case strings.HasPrefix(line, "make "):
			case line == "go run ./cmd/kvnode\n":
				startFirst("")
				pid = p.awaitOutput("node-1", p.ports.Replace(`(?s)PID (\d+).*127.0.0.1:8080.*one replica`))
			case node != nil:
				p.commands[node[2]] = node[1]
				p.start(node[2])
			case strings.HasPrefix(line, "printf "):
				p.shell(line + fmt.Sprintf("seq %d | sed 's/.*/k&,v&/' >> people.csv", rows))
			default:
				output = p.shell(strings.Replace(line, "PID", pid, 1))
			}
		}
	}
	checkExport(output)
	p.shell("bin/kvctl set after 1")
	if status := p.shell("bin/kvctl status || true"); !regexp.MustCompile(`(?s)replication factor 3, min in sync 2.*node-1 +\S+ +NO`).MatchString(status) {
		t.Fatalf("the status is\n%s", status)
	}

	p.kill("node-1")
	startFirst("REPLICATION_FACTOR=1 MIN_IN_SYNC=1 WEIGHT=2")
	p.awaitOutput("node-1", `REPLICATION_FACTOR=1 is ignored.*kvctl cluster set --replication-factor`)
	p.awaitOutput("node-1", `MIN_IN_SYNC=1 is ignored.*kvctl cluster set --min-in-sync`)
	p.awaitOutput("node-1", `WEIGHT=2 is ignored.*kvctl node weight`)
	p.shell("bin/kvctl cluster wait --timeout 1m")

	loseDisk := func() {
		p.kill("node-1")
		must(t, os.RemoveAll(filepath.Join(p.dir, "data")))
	}
	exportFromFirst := p.ports.Replace("bin/kvctl export --timeout 1m --endpoints 127.0.0.1:8080")
	expectRejoined := func() {
		t.Helper()
		p.awaitOutput("node-1", "accepted by the cluster")
		checkExport(p.shell(exportFromFirst))
		p.shell("bin/kvctl cluster wait --for balanced --timeout 1m")
	}
	loseDisk()
	startFirst("")
	checkExport(p.shell(exportFromFirst))
	expectRejoined()
	p.kill("node-1")
	startFirst("")
	checkExport(p.shell(exportFromFirst))

	// While the other nodes are down, nothing shows that the cluster exists.
	startAlone := func() {
		p.kill("node-2")
		p.kill("node-3")
		loseDisk()
		startFirst("")
		p.awaitOutput("node-1", "one replica")
	}
	startAlone()
	p.start("node-2")
	p.start("node-3")
	expectRejoined()

	startAlone()
	p.shell("bin/kvctl set written 1")
	p.start("node-2")
	p.awaitOutput("node-1", `DATA_DIR "[^"]*" has a second cluster`)
}
