package workload

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

var update = flag.Bool("update", false, "write the golden files again")

// sample returns the report of a short load on a store that loses a write and
// refuses some others. The name of the fault contains HTML.
func sample(t *testing.T) *Report {
	t.Helper()
	store := target.NewMemory()
	n := 0
	store.Intercept = func(_ context.Context, op target.Op, execute func(target.Op) (target.Result, error)) (target.Result, error) {
		if n++; op.Kind == target.Set && n > 20 {
			if n%7 == 0 {
				return target.Result{}, &target.FailedError{Err: errors.New("refused")}
			}
			return target.Result{}, nil
		}
		return execute(op)
	}
	cfg := Defaults()
	cfg.Keys, cfg.Clients, cfg.Duration = 10, 1, 300*time.Millisecond
	result, err := Run(t.Context(), cfg, store)
	if err != nil {
		t.Fatal(err)
	}
	return &Report{
		Heading:  "a <sample> & more",
		Settings: []Setting{{"seed", "1"}},
		Load:     result,
		Faults:   []Fault{{"</script><script>alert(1)</script>", result.Start.Add(50 * time.Millisecond), result.Start.Add(100 * time.Millisecond)}},
		Checks:   ChecksOf(result, CheckLimits{P99: time.Hour, Unavailable: time.Hour, Failures: 0}),
	}
}

// Without its figures, the page equals the golden file.
func TestPage(t *testing.T) {
	var out bytes.Buffer
	if err := sample(t).WriteHTML(&out); err != nil {
		t.Fatal(err)
	}
	html := out.String()
	for _, outside := range []string{"http://", "https://", "src=", "@import", "url("} {
		if rest := strings.ReplaceAll(html, "http://www.w3.org/2000/svg", ""); strings.Contains(rest, outside) {
			t.Errorf("the page refers to something outside of it: %s", outside)
		}
	}
	if strings.Contains(html, "<script>alert") {
		t.Error("the name of a fault is executed")
	}
	const golden = "testdata/page.golden"
	got := skeleton(html)
	if *update {
		if err := os.WriteFile(golden, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if got != string(want) {
		t.Errorf("the page is not that of %s; see what changed, then run with -update:\n%s", golden, got)
	}
}

var (
	embedded = regexp.MustCompile(`(?s)<(style|script)([^>]*)>.*?</(?:style|script)>`)
	rows     = regexp.MustCompile(`(?s)<tr><td>.*</tr>`)
	figures  = regexp.MustCompile(`[0-9][0-9.:\x{202f}-]*( ?(µs|ms|s|m))?\b`)
	limits   = regexp.MustCompile(`(?s)<section class="notes".*?</section>\n`)
	counts   = regexp.MustCompile(`\([a-z ,:N]*: N\)`)
)

// skeleton removes figures and long parts from a page.
func skeleton(html string) string {
	html = embedded.ReplaceAllString(html, "<$1$2>…</$1>")
	html = rows.ReplaceAllString(html, "<tr><td>…</tr>")
	html = limits.ReplaceAllString(html, "")
	html = strings.ReplaceAll(html, ">under 100ms<", ">1s<")
	html = figures.ReplaceAllString(html, "N")
	return counts.ReplaceAllString(html, "(…)")
}

func TestText(t *testing.T) {
	var out strings.Builder
	if err := sample(t).WriteText(&out); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"p99.9", "update", "FAILED", "lost write", "more\n", "refused", "fault", "passed"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in:\n%s", want, out.String())
		}
	}
}

func TestJSON(t *testing.T) {
	r := sample(t)
	var out bytes.Buffer
	if err := r.WriteJSON(&out); err != nil {
		t.Fatal(err)
	}
	var got struct {
		Load struct {
			All struct {
				OK        int64
				Latencies struct {
					Count   int64
					Summary map[string]float64
				}
			}
			Operations map[string]struct{ OK int64 }
			Violations struct{ Counts map[string]int }
		}
		Faults []Fault
		Checks []Check
	}
	if err := json.Unmarshal(out.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	sum := int64(0)
	for _, o := range got.Load.Operations {
		sum += o.OK
	}
	all := got.Load.All
	if all.OK == 0 || sum != all.OK || all.Latencies.Count != all.OK || all.Latencies.Summary["max_ms"] <= 0 ||
		got.Load.Violations.Counts["lost write"] == 0 || len(got.Faults) != 1 || len(got.Checks) != 4 {
		t.Errorf("%+v", got)
	}
}

func TestChecks(t *testing.T) {
	r := sample(t)
	if r.Passed() {
		t.Error("a store that loses writes passed")
	}
	if (&Report{Load: r.Load}).Passed() {
		t.Error("a report without checks passed")
	}
	for name, want := range map[string]bool{
		"every acknowledged write is there": false,
		"99 % of latencies at most 1h0m0s":  false, // more than 1% of the operations fail
		"unavailable at most 1h0m0s":        true,
		"failures at most 0 %":              false,
	} {
		found := false
		for _, c := range r.Checks {
			if c.Name == name {
				found = true
				if c.Passed != want || c.Detail == "" {
					t.Errorf("%+v, want %v", c, want)
				}
			}
		}
		if !found {
			t.Errorf("no check %q in %+v", name, r.Checks)
		}
	}
}

func TestALoadBelowItsRateIsNotAsRequested(t *testing.T) {
	store := target.NewMemory()
	store.Intercept = func(_ context.Context, op target.Op, execute func(target.Op) (target.Result, error)) (target.Result, error) {
		<-time.After(time.Millisecond) // one client can send at most 1,000 operations a second
		return execute(op)
	}
	cfg := Defaults()
	cfg.Keys, cfg.Clients, cfg.Duration, cfg.Rate = 10, 1, 20*time.Millisecond, 10_000
	result, err := Run(t.Context(), cfg, store)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range ChecksOf(result, CheckLimits{Failures: -1}) {
		if c.Passed != (c.Name != "the load was as requested") {
			t.Errorf("%+v", c)
		}
	}
	if result.Generator.AsRequested() {
		t.Errorf("%+v", result.Generator)
	}
}

func TestGrouped(t *testing.T) {
	for n, want := range map[int64]string{0: "0", 999: "999", 1000: "1\u202f000", 1234567: "1\u202f234\u202f567"} {
		if got := grouped(n); got != want {
			t.Errorf("%d reads %q", n, got)
		}
	}
}

func TestASlowWriteIsNotReportedAsAStall(t *testing.T) {
	for _, tc := range []struct {
		stall  time.Duration
		failed int64
		want   bool
	}{
		{150 * time.Millisecond, 0, false},
		{150 * time.Millisecond, 1, true},
		{longStall, 0, true},
	} {
		r := Report{Load: &Result{Outages: []Outage{{To: tc.stall}}, Writes: timing.Counts{Failed: tc.failed}}}
		var text strings.Builder
		if err := r.WriteText(&text); err != nil {
			t.Fatal(err)
		}
		charted := len(r.series().Outages) > 0
		if strings.Contains(text.String(), "write stall") != tc.want || charted != tc.want {
			t.Errorf("%+v: charted: %v\n%s", tc, charted, &text)
		}
	}
}

func TestAnInconclusiveRunFails(t *testing.T) {
	served := timing.Statistics{Counts: timing.Counts{OK: 1}}
	for want, result := range map[string]*Result{
		"no operation succeeded":             {Verified: 3},
		"1 of 3 keys could not be read back": {All: served, Verified: 2, Unreadable: 1},
		"interrupted":                        {All: served, Interrupted: true},
	} {
		r := Report{Load: result, Checks: ChecksOf(result, CheckLimits{})}
		if r.Passed() || !strings.Contains(r.Reason(), want) {
			t.Errorf("passed: %v, reason %q, want %q", r.Passed(), r.Reason(), want)
		}
	}
}
