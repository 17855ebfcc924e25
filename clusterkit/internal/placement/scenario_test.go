package placement_test

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/placement"
	"github.com/skshohagmiah/clusterkit/test/kit/goldenfile"
)

var update = flag.Bool("update", false, "rewrite the answers in testdata")

// TestScenarios runs the stories in testdata. A file is a list of steps:
//
//	# a comment
//	cluster partitions=4 rf=3     both values are optional
//	join n1 n2 zone=a weight=2    nodes join, or change their values
//	leave n1                      nodes leave, and their data are lost
//	drain n1                      nodes are drained
//	plan
//	----
//	the plan, with + for a new copy and * for a new primary, and its
//	effect on the nodes; ends at an empty line
func TestScenarios(t *testing.T) {
	goldenfile.Run(t, *update, func(t *testing.T) goldenfile.Interpreter {
		var req placement.Request
		return func(out io.Writer, words []string) error {
			runStep(t, out, &req, words)
			return nil
		}
	})
}

func runStep(t *testing.T, out io.Writer, req *placement.Request, words []string) {
	t.Helper()
	settings := make(map[string]string)
	var ids []string
	for _, word := range words[1:] {
		if key, value, ok := strings.Cut(word, "="); ok {
			settings[key] = value
		} else {
			ids = append(ids, word)
		}
	}
	number := func(key string, old int) int {
		if settings[key] == "" {
			return old
		}
		n, err := strconv.Atoi(settings[key])
		if err != nil {
			t.Fatalf("%v: %v", words, err)
		}
		return n
	}
	switch words[0] {
	case "cluster":
		req.Partitions = number("partitions", req.Partitions)
		req.ReplicationFactor = number("rf", req.ReplicationFactor)
	case "join", "leave", "drain":
		req.Nodes = slices.DeleteFunc(slices.Clone(req.Nodes), func(n placement.Node) bool {
			return slices.Contains(ids, n.ID)
		})
		if words[0] == "leave" {
			return
		}
		for _, id := range ids {
			req.Nodes = append(req.Nodes, placement.Node{
				ID: id, Zone: settings["zone"], Weight: number("weight", 0), Drained: words[0] == "drain",
			})
		}
	case "plan":
		req.Current = describePlan(t, out, *req)
	default:
		t.Fatalf("unknown step %q", words[0])
	}
}

// describePlan writes the plan for req to out and returns it.
func describePlan(t *testing.T, out io.Writer, req placement.Request) [][]string {
	t.Helper()
	got, err := placement.Plan(req)
	if err != nil {
		fmt.Fprintln(out, err)
		return req.Current
	}
	if err := placement.Validate(req, got); err != nil {
		t.Error(err)
	}
	changed := 0
	for p, row := range got {
		var before []string
		if p < len(req.Current) {
			before = req.Current[p]
		}
		fmt.Fprintf(out, "%d:", p)
		for slot, id := range row {
			mark := ""
			if len(before) > 0 && !slices.Contains(before, id) {
				mark = "+"
			}
			if len(before) > 0 && slot == 0 && before[0] != id {
				mark += "*"
				changed++
			}
			fmt.Fprintf(out, " %s%s", mark, id)
		}
		fmt.Fprintln(out)
	}
	fmt.Fprintf(out, "%d copies, %d new primaries\n", placement.Moves(req.Current, got), changed)
	for _, n := range req.Nodes {
		replicas, primaries := count(got, n.ID)
		fmt.Fprintf(out, "%s: %d replicas, %d primaries\n", n.ID, replicas, primaries)
	}
	return got
}
