//go:build convict

package virtual

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
)

var (
	table   = flag.String("table", "", "file to write the table of convictions to")
	repeats = flag.Int("repeats", 10, "how often the first seed that fails is run again")
)

// seedsOfCI are the campaigns within which each fault must be found.
const seedsOfCI = 200

// protocolRules are rules of the simulator that show whether the checkers notice wrong answers.
var protocolRules = []string{"no-wait-for-intents", "unknown-as-not-executed", "read-without-lease", "copy-without-lease", "copy-departure-ignored", "copy-unfinished"}

const tableHead = `# Faults that the campaigns find

Written by ` + "`make planted SUITE=virtual`" + `. Each row is a build with one fault, which runs the seeds from 1 on until a campaign fails. That seed then runs again several times. [ordinary.go](../kit/mutation/ordinary.go) and [rules.go](../kit/mutation/rules.go) have the edits.

| fault | first seed that fails | last event before the finding | found | fails again |
|---|---|---|---|---|
`

func TestCampaignsConvict(t *testing.T) {
	rules := slices.Clone(mutation.OrdinaryEvents)
	for _, rule := range mutation.Rules {
		if slices.Contains(protocolRules, rule.Name) {
			rules = append(rules, rule)
		}
	}
	text := tableHead
	for _, rule := range rules {
		t.Run(rule.Name, func(t *testing.T) { text += convict(t, rule) })
	}
	if *table != "" && !t.Failed() {
		if err := os.WriteFile(*table, []byte(text), 0o644); err != nil {
			t.Error(err)
		}
	}
}

// convict returns the row of a fault.
func convict(t *testing.T, rule mutation.Rule) string {
	dir := t.TempDir()
	overlay, err := mutation.OverlayOf(dir, rule.Edits)
	if err != nil {
		t.Fatal(err)
	}
	binary := filepath.Join(dir, "campaigns")
	build := exec.CommandContext(t.Context(), "go", "test", "-c", "-vet=off", "-ldflags=-w", "-overlay", overlay, "-o", binary)
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	first, failed := firstFailure(t, binary, "1", seedsOfCI)
	if !failed {
		t.Fatalf("%d campaigns have passed", seedsOfCI)
	}
	again := 0
	for range *repeats {
		if _, failed := firstFailure(t, binary, first.seed, 1); failed {
			again++
		}
	}
	row := fmt.Sprintf("| %s | %s | %s | %s | %d of %d |\n", rule.Broken, first.seed, first.event, first.kind, again, *repeats)
	t.Log(row, first.story)
	return row
}

// failure is what the story of a failed campaign says.
type failure struct{ seed, event, kind, story string }

var (
	seedLine    = regexp.MustCompile(`seed (\d+): `)
	findingLine = regexp.MustCompile(`s  FOUND ([a-z ]+):`)
	eventLine   = regexp.MustCompile(`\d s  (.*)`)
	// verdictLine matches the lines of a story that tell no event.
	verdictLine = regexp.MustCompile(`s  (the faults are over|every partition is served|the cluster is healthy|the history has|the queues had|the combinations of)`)
)

// firstFailure runs campaigns until one has a finding.
func firstFailure(t *testing.T, binary, seed string, count int) (f failure, failed bool) {
	run := exec.CommandContext(t.Context(), binary, "-test.failfast", "-test.timeout=0", "-patience=30s", "-seed", seed, "-seeds", fmt.Sprint(count))
	run.Env = append(os.Environ(), "TMPDIR="+filepath.Dir(binary))
	out, err := run.CombinedOutput()
	if err == nil {
		return f, false
	}
	f.story = string(out)
	for line := range strings.Lines(f.story) {
		f.read(line)
		if f.kind != "" {
			return f, true
		}
	}
	t.Fatalf("a campaign has failed without a finding: %v\n%.5000s", err, out)
	return f, false
}

func (f *failure) read(line string) {
	if match := seedLine.FindStringSubmatch(line); match != nil && f.seed == "" {
		f.seed = match[1]
	} else if match := findingLine.FindStringSubmatch(line); match != nil {
		f.kind = match[1]
	} else if match := eventLine.FindStringSubmatch(line); match != nil && !verdictLine.MatchString(line) {
		f.event = match[1]
	}
}
