package repository_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The second run finds the data directory of the first.
func TestProgramOfTheREADME(t *testing.T) {
	t.Parallel()
	p := newProgram(t)
	_, text, _ := strings.Cut(p.read("README.md"), "```go\n")
	source, _, _ := strings.Cut(text, "```")
	p.build("hello", map[string]string{"hello.go": source})
	for range 2 {
		if got := p.shell("./hello"); !regexp.MustCompile(`^partition-\d+ is on node-1\n$`).MatchString(got) {
			t.Errorf("the program printed %q", got)
		}
	}
}

// One node stands in for the three of docker compose, which docker/compose_test.sh starts.
// The demo of the load tester has a test of its own.
func TestCommandsOfTheREADME(t *testing.T) {
	need.Time(t)
	t.Parallel()
	for _, tool := range []string{"redis-cli", "curl"} {
		need.Program(t, tool)
	}
	p := newProgram(t)
	p.link("cmd/kvnode", "cmd/kvctl", "loadtest")
	redisPort := strings.TrimPrefix(freeport.Addr(t), "127.0.0.1:")
	readme := strings.NewReplacer("7001", redisPort, "--duration 10s", "--duration 1s").Replace(p.read("README.md"))

	opensRedisPort := regexp.MustCompile(`RESP_ADDR=:\d+`).FindString(readme)
	p.commands["node-1"] = opensRedisPort + p.ports.Replace(" HTTP_ADDR=:8080 RAFT_ADDR=:9001 bin/kvnode")
	p.start("node-1")
	p.awaitOutput("node-1", "redis-cli .*-p "+redisPort)

	var printed strings.Builder
	for _, line := range regexp.MustCompile(`(?m)^(bin/kvctl|curl|redis-cli|bin/loadtest run) .*`).FindAllString(readme, -1) {
		printed.WriteString(p.shell(line))
	}
	if !regexp.MustCompile(`(?s)^hello\n?hello\n?hello\n.*every acknowledged write is there.*\nPASS: [^\n]*\n$`).MatchString(printed.String()) {
		t.Errorf("the commands printed\n%s", &printed)
	}
}

// link puts programs of this module into the directory bin, as make build does.
func (p *program) link(dirs ...string) {
	must(p.t, os.Mkdir(filepath.Join(p.dir, "bin"), 0o700))
	for _, dir := range dirs {
		must(p.t, os.Symlink(gobuild.Program(p.t, dir), filepath.Join(p.dir, "bin", filepath.Base(dir))))
	}
}
