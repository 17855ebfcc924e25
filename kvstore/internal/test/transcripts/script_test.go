package transcripts

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/goldenfile"
)

var update = flag.Bool("update", false, "rewrite the output in the scripts of testdata")

func TestTranscripts(t *testing.T) {
	goldenfile.Run(t, *update, func(t *testing.T) goldenfile.Interpreter { return newCluster(t).execute })
}

// scriptCommand is one command of the script language, which testdata/README.md explains.
type scriptCommand struct {
	// usage names the arguments. A final "..." allows more of them.
	usage string
	run   func(c *cluster, args []string) error
}

var scriptCommands = map[string]scriptCommand{
	"cluster": {"NODE NODE...", (*cluster).start},
	"client":  {"NODE COMMAND KEY...", (*cluster).client},
	"status":  {"NODE...", nodeAction((*node).printStatus)},

	"deliver": {"NODE...", (*cluster).deliver},
	"fsync":   {"NODE...", nodeAction((*node).fsync)},
	"settle":  {"", func(c *cluster, _ []string) error { return c.settle() }},
	"tick":    {"DURATION", (*cluster).tick},

	"crash":        {"NODE", nodeAction((*node).crash)},
	"disconnect":   {"NODE PEER...", (*cluster).disconnect},
	"reconnect":    {"NODE PEER...", (*cluster).reconnect},
	"expire-lease": {"NODE", nodeAction((*node).expireLease)},
	"trim-wal":     {"NODE...", nodeAction((*node).trimWAL)},

	"fail-over":      {"NODE", nodeCommand((*cluster).failOver)},
	"hand-over":      {"NODE", nodeCommand((*cluster).handOver)},
	"add-replica":    {"NODE", (*cluster).addReplica},
	"remove-replica": {"NODE", nodeCommand((*cluster).removeReplica)},
}

// execute runs one line of a script.
func (c *cluster) execute(out io.Writer, words []string) error {
	name, args := words[0], words[1:]
	if name == "quiet" && len(args) > 0 {
		return c.execute(io.Discard, args)
	}
	cmd, ok := scriptCommands[name]
	if !ok {
		return fmt.Errorf("unknown command: use one of %v, perhaps after quiet", slices.Sorted(maps.Keys(scriptCommands)))
	}
	required := len(strings.Fields(cmd.usage))
	if len(args) < required || len(args) > required && !strings.HasSuffix(cmd.usage, "...") {
		return fmt.Errorf("usage: %s %s", name, cmd.usage)
	}
	if len(c.nodes) == 0 && name != "cluster" {
		return errors.New(`a script must begin with "cluster"`)
	}
	c.out = out
	return cmd.run(c, args)
}

// nodeCommand makes a command whose arguments are running nodes.
func nodeCommand(f func(*cluster, *node) error) func(*cluster, []string) error {
	return func(c *cluster, names []string) error {
		for _, name := range names {
			n, err := c.runningNode(name)
			if err != nil {
				return err
			}
			if err := f(c, n); err != nil {
				return err
			}
		}
		return nil
	}
}

// nodeAction is like nodeCommand, for an action that cannot fail.
func nodeAction(f func(*node)) func(*cluster, []string) error {
	return nodeCommand(func(_ *cluster, n *node) error {
		f(n)
		return nil
	})
}

func TestMistakesInScriptsAreExplained(t *testing.T) {
	for script, want := range map[string]string{
		"settle":                                  `must begin with "cluster"`,
		"cluster A A":                             "A exists already",
		"cluster A raft":                          "one capital letter",
		"cluster A B; cluster C D":                "only one cluster",
		"cluster A B; flush A":                    "line 2: flush A: unknown command: use one of .*fsync",
		"cluster A B; fsync":                      "usage: fsync NODE",
		"cluster A B; crash A B":                  "usage: crash NODE",
		"cluster A B; fsync X":                    "there is no node X",
		"cluster A B; disconnect A X":             "there is no node X",
		"cluster A B; reconnect A B":              "A and B are not disconnected",
		"cluster A B; crash A; fsync A":           "A has crashed",
		"cluster A B; tick 1h":                    "at most 500ms",
		"cluster A B; client A SET k":             "wrong number of arguments",
		"cluster A B; fail-over B":                "A still holds its lease",
		"cluster A B; remove-replica A":           "A is the primary",
		"cluster A B; hand-over A":                "A cannot hand over to A",
		"cluster A B; add-replica C; fail-over C": "C is not an in-sync follower",
	} {
		_, err := goldenfile.Execute(strings.ReplaceAll(script, "; ", "\n"), newCluster(t).execute)
		if err == nil || !regexp.MustCompile(want).MatchString(err.Error()) {
			t.Errorf("%s: got %v, want %q", script, err, want)
		}
	}
}
