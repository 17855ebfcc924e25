package e2e

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/harness"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
)

// notHere are commands of the documentation that this test does not run.
var notHere = []string{
	"node-4",        // needs a fourth node
	"kvctl restore", // needs an empty cluster
	" watch",        // never ends
}

// commandsIn returns the kvctl and curl commands of a document: the lines of its code blocks,
// and the commands within the text that have no placeholders.
func commandsIn(t *testing.T, file string) (commands []string) {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, "read", err)
	inBlock, inline := false, regexp.MustCompile("`(bin/kvctl [^`]*)`")
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if strings.HasPrefix(line, "```") {
			inBlock = line == "```bash"
			continue
		}
		if inBlock && (strings.HasPrefix(line, "bin/kvctl ") || strings.HasPrefix(line, "curl ") || strings.HasSuffix(line, "| bin/kvctl batch")) {
			commands = append(commands, line)
		}
		for _, found := range inline.FindAllStringSubmatch(line, -1) {
			if !regexp.MustCompile(`\b[A-Z]+\b`).MatchString(found[1]) {
				commands = append(commands, found[1])
			}
		}
	}
	return commands
}

// runCommandsOfTheDocumentation runs the commands as they are printed.
func runCommandsOfTheDocumentation(t *testing.T, ctx context.Context, c *localcluster.Cluster) {
	addresses := strings.NewReplacer("bin/kvctl", kvctl, "curl ", "curl --fail-with-body --silent --show-error ",
		"localhost:8080", c.Nodes()[0].HTTPAddr, "localhost:8081", c.Nodes()[1].HTTPAddr, "localhost:8082", c.Nodes()[2].HTTPAddr)
	need.Program(t, "curl")
	run, dir := 0, t.TempDir()
	for _, page := range []string{
		"reference/kvctl", "reference/http", "store/keys", "store/scans", "store/locks", "store/transactions",
		"operate/capacity", "operate/backup", "operate/alerts", "operate/cluster", "operate/upgrade",
	} {
	commands:
		for _, command := range commandsIn(t, "../../docs/"+page+".md") {
			for _, other := range notHere {
				if strings.Contains(command, other) {
					continue commands
				}
			}
			sh := exec.CommandContext(ctx, "sh", "-c", addresses.Replace(command))
			sh.Dir = dir
			sh.Env = append(os.Environ(), harness.PromptExit, "KVCTL_ENDPOINTS="+strings.Join(c.Endpoints(), ","))
			if out, err := sh.CombinedOutput(); err != nil {
				t.Errorf("%s: %v\n%s", command, err, out)
			}
			run++
		}
	}
	if run < 15 {
		t.Errorf("only %d commands were found", run)
	}
	runProgramOf(t, ctx, "../../docs/store/keys.md", addresses)
	runProgramOf(t, ctx, "../../docs/store/transactions.md", addresses)
}

// runProgramOf runs the Go program of a document. It must print what the comments of its Println calls say.
func runProgramOf(t *testing.T, ctx context.Context, file string, addresses *strings.Replacer) {
	t.Helper()
	text, err := os.ReadFile(file)
	must(t, "read", err)
	_, source, _ := strings.Cut(string(text), "```go\n")
	source, _, _ = strings.Cut(source, "```")
	var want strings.Builder
	for _, found := range regexp.MustCompile(`Println\(.*\) +// (.*\n)`).FindAllStringSubmatch(source, -1) {
		want.WriteString(found[1])
	}
	program := filepath.Join(t.TempDir(), "main.go")
	must(t, "write", os.WriteFile(program, []byte(addresses.Replace(source)), 0o600))
	if out, err := exec.CommandContext(ctx, "go", "run", program).CombinedOutput(); err != nil || string(out) != want.String() {
		t.Errorf("the program of %s: %v\n%swant\n%s", file, err, out, &want)
	}
}
