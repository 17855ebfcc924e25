//go:build planted

package sim

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/mutation"
)

var table = flag.String("table", "", "file to write the table of broken rules to")

const (
	// enough is the number of schedules in which a broken rule must be
	// detected. Only one in several thousand detects some of them.
	enough = 100_000
	// harmless is the number of schedules for a rule that is known to be
	// harmless when it is broken.
	harmless = 2_000
)

// TestPlanted breaks one rule at a time. A schedule must detect each of them. A
// rule that can be broken undetected is not tested by the simulator.
func TestPlanted(t *testing.T) {
	var rows strings.Builder
	for _, r := range mutation.Rules {
		t.Run(r.Name, func(t *testing.T) { rows.WriteString(convict(t, r)) })
	}
	if *table == "" || t.Failed() {
		return
	}
	text := "# Broken rules, and what finds them\n\n" +
		"Written by `make planted`. Each row breaks one rule, and runs the schedules of the seeds 1, 2, 3, ... until a check fails. " +
		"[rules.go](../../../../test/kit/mutation/rules.go), [transactions.go](../../../../test/kit/mutation/transactions.go), " +
		"[large.go](../../../../test/kit/mutation/large.go) and [reads.go](../../../../test/kit/mutation/reads.go) have the rules, [world.go](world.go) the checks.\n\n" +
		"The simulator runs the real packages `partition`, `execute`, `command` and `txn`, with a control plane, leases, storage, scans and clients of its own. " +
		"An edit of the simulator shows that the checks notice such a fault. It does not show that the real code keeps the rule. " +
		"An edit of `engine` takes effect only in [real clusters](../../../../test/convict/CONVICTED.md).\n\n" +
		"| broken rule | edits | found by | after seeds |\n|---|---|---|---|\n" + rows.String()
	if err := os.WriteFile(*table, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// edited says whether the edits of a rule are in real code, in the simulator, or in both.
func edited(r mutation.Rule) string {
	var places []string
	for _, e := range r.Edits {
		place := "simulator"
		if dir := path.Dir(e.File); dir != "kvstore/internal/test/sim" {
			place = "real code (`" + path.Base(dir) + "`)"
		}
		places = append(places, place)
	}
	slices.Sort(places)
	return strings.Join(slices.Compact(places), " and ")
}

// failure matches the line that TestSchedules prints for the first failed
// schedule.
var failure = regexp.MustCompile(`seed (\d+): (.+?), at .+: .+`)

// convict runs TestSchedules with the rule broken, and returns its row of the
// table.
func convict(t *testing.T, r mutation.Rule) string {
	overlay, err := mutation.Overlay(t.TempDir(), r.Name)
	if err != nil {
		t.Fatal(err)
	}
	n, test := cmp.Or(*seeds, enough), "^TestSchedules$"
	if r.Transactions {
		test = "^TestSchedulesOfTransactions$"
	}
	if r.Harmless {
		n = harmless
	}
	out, err := exec.CommandContext(t.Context(), "go", "test", "-vet=off", "-overlay", overlay, ".", "-run", test, "-seeds", fmt.Sprint(n)).CombinedOutput()
	found := failure.FindSubmatch(out)
	switch {
	case r.Harmless && err == nil:
		return fmt.Sprintf("| %s | %s | nothing: argued to be harmless in [DESIGN.md](../../../../engine/DESIGN.md) | %d |\n", r.Broken, edited(r), n)
	case r.Harmless:
		t.Errorf("argued to be harmless, but:\n%s", out)
	case err == nil:
		t.Errorf("not detected by %d seeds", n)
	case found == nil:
		t.Errorf("%v\n%s", err, out)
	default:
		t.Logf("%s", found[0])
		return fmt.Sprintf("| %s | %s | %s | %s |\n", r.Broken, edited(r), found[2], found[1])
	}
	return ""
}
