package campaign

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/faults/nemesis"
	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

var start = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func at(seconds float64) time.Time { return start.Add(time.Duration(seconds * float64(time.Second))) }

func window(fault string, began, healed, recovered float64) Window {
	return Window{Window: nemesis.Window{Fault: fault, Names: []string{fault}, Began: at(began), Healed: at(healed), Recovered: at(recovered)}}
}

func outage(from, to float64) workload.Outage {
	return workload.Outage{From: at(from).Sub(start), To: at(to).Sub(start)}
}

// passing returns the result of a campaign in which every check passes.
func passing() *Result {
	r := &Result{
		Began: start, Elapsed: time.Minute, Seed: 7, Budget: 5 * time.Second, Partitions: 16, Epochs: 20,
		Load:    &workload.Result{Writes: timing.Counts{OK: 1}, Start: start, Verified: 10},
		Verdict: &check.Verdict{OK: 100, Commits: 10, Audits: 5},
		Backups: &BackupSeries{Complete: 1, Banks: 2},
		Queues:  &workload.JobResult{Acknowledged: 3, Taken: 3},
	}
	r.Load.All.OK = 100
	r.Windows = []Window{window("kill", 10, 15, 16), window("pause", 30, 35, 35)}
	return r
}

func TestOutagesAreAttributedToFaults(t *testing.T) {
	r := passing()
	down := window("powercut", 50, 55, 58)
	down.Down = true
	notRun := window("clock", 90, 90, 90)
	notRun.NotRun = "no means"
	r.Windows = append(r.Windows, down, notRun)
	r.Load.Outages = []workload.Outage{
		outage(10.1, 11.5), outage(14, 14.5), // kill
		outage(16.5, 19),   // shortly after the kill
		outage(22, 22.3),   // not caused by a fault
		outage(29.9, 30.1), // until after pause has begun
		outage(50, 57),     // the power returns at 55
		outage(56, 56.5),   // after the power has returned
		outage(89.5, 90.5), // faults that did not run cause no outages
	}
	r.attribute()
	for i, want := range []time.Duration{2500 * time.Millisecond, 200 * time.Millisecond, 2 * time.Second, 0} {
		if got := r.Windows[i].Unavailable; got != want {
			t.Errorf("%s: %v, want %v", r.Windows[i].Fault, got, want)
		}
	}
	if r.Calm != time.Second {
		t.Errorf("between faults: %v, want 1s", r.Calm)
	}
}

// Each problem fails exactly the check that is responsible for it.
func TestChecks(t *testing.T) {
	if r := passing(); !r.Passed() {
		t.Fatalf("%+v", r.Checks())
	}
	for want, spoil := range map[string]func(*Result){
		"the campaign was completed":            func(r *Result) { r.Failure = "it did not recover" },
		"every acknowledged write is there":     func(r *Result) { r.Load.Verified = 0 },
		"the recorded history is linearizable":  func(r *Result) { r.Verdict.Add(check.Finding{Kind: check.Undecided}) },
		"transfers keep the total":              func(r *Result) { r.Verdict.Commits = 0 },
		"no backup has half a transfer":         func(r *Result) { r.Backups.Findings = []check.Finding{{Kind: check.Unbalanced}} },
		"no backup has":                         func(r *Result) { r.Backups.Banks = 0 },
		"each job is taken once":                func(r *Result) { r.Queues.Findings = []check.Finding{{Kind: check.Lost}} },
		"each job is":                           func(r *Result) { r.Queues.Taken = 0 },
		"all copies are equal":                  func(r *Result) { r.Partitions = 0 },
		"each epoch has one primary":            func(r *Result) { r.Epochs = 0 },
		"unavailable for at most 5s because of": func(r *Result) { r.Calm = 6 * time.Second },
	} {
		r := passing()
		spoil(r)
		if r.Passed() {
			t.Errorf("%s: passed", want)
		}
		for _, c := range r.Checks() {
			if c.Label == "" || strings.Contains(r.Report("").Reason(), c.Label) == c.Passed {
				t.Errorf("%s: the verdict must name exactly the failed checks: %+v", want, c)
			}
			if c.Passed == strings.HasPrefix(c.Name, want) {
				t.Errorf("%s: %+v", want, c)
			}
		}
	}
	r := passing()
	r.Verdict.Add(check.Finding{Kind: check.Diverged}, check.Finding{Kind: check.TwoPrimaries})
	r.Verdict.Add(check.Finding{Kind: check.Crashed})
	r.Interrupted = true
	r.Windows[1].Unavailable = 6 * time.Second
	failed := 0
	for _, c := range r.Checks() {
		if !c.Passed {
			failed++
		}
	}
	if failed != 6 {
		t.Errorf("%d checks failed: %+v", failed, r.Checks())
	}
	if r := (&Result{}); r.Passed() && r.Load == nil {
		t.Error("an empty result has passed")
	}
}

func TestStoresWithoutTransactionsPass(t *testing.T) {
	r := passing()
	r.NoTransactions, r.Backups, r.Verdict.Commits = "it has none", nil, 0
	if checks := r.Checks(); !r.Passed() || !strings.HasSuffix(checks[0].Detail, "NOT RUN: transactions (it has none)") {
		t.Errorf("%+v", checks)
	}
}

func TestOnlyBadDisksExcuseAStop(t *testing.T) {
	r := passing()
	r.Windows[0].Nodes = []string{"a", "b"}
	r.Windows[1].Nodes, r.Windows[1].Names = []string{"b"}, []string{"kill", "diskfull"}
	if r.mayEnd("a") || !r.mayEnd("b") {
		t.Error("only a node with a bad disk may end by itself")
	}
}

func TestOnlyALostDiskExcusesACopyThatContradictsItsPrimary(t *testing.T) {
	r := passing()
	for name, want := range map[string]bool{"partition": false, "powercut": false, "rollback": true, "lost-majority": true} {
		r.Windows[1].Names = []string{"kill", name}
		if r.hasLostDisk() != want {
			t.Errorf("%s excuses it: %v, want %v", name, !want, want)
		}
	}
}

func TestTable(t *testing.T) {
	r := passing()
	down := window("kill", 50, 55, 58)
	down.Down = true
	notRun := window("clock", 90, 90, 90)
	notRun.NotRun = "no means"
	r.Windows = append(r.Windows, notRun, down)
	r.Load.Outages = []workload.Outage{outage(10, 11.5)}
	r.attribute()
	var b strings.Builder
	if err := r.WriteMarkdown(&b, "a desk", "loadtest faults"); err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(b.String(), "\n")
	for _, want := range []string{
		"Written by `loadtest faults` on 2026-01-01: 3 faults in 1m0s on a desk, seed 7. Verdict: **passed**.",
		"| clock | NOT RUN | | | no means |",
		"| kill | 2 | 1.5s | 3s | unavailable for up to 5s while the fault lasted; counted from its end |",
		"| pause | 1 | under 100ms | 0s |  |",
		"| fault injection | passed | 3 faults; NOT RUN: clock |",
	} {
		if !slices.Contains(lines, want) {
			t.Errorf("there is no %q in\n%s", want, &b)
		}
	}
	var text strings.Builder
	if err := r.WriteText(&text); err != nil || !strings.Contains(text.String(), "NOT RUN: no means") {
		t.Errorf("%v\n%s", err, &text)
	}
	var json strings.Builder
	if err := r.WriteJSON(&json); err != nil || !strings.Contains(json.String(), `"passed": true`) || !strings.Contains(json.String(), `"not_run": "no means"`) {
		t.Errorf("%v\n%s", err, &json)
	}
	if faults := r.Report("").Faults; len(faults) != 3 || faults[0].Name != "kill" {
		t.Errorf("%+v", faults)
	}
}
