package campaign

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/check"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// settled is how long after the recovery from a fault an outage still counts as
// caused by that fault.
const settled = time.Second

// attribute assigns each outage to the faults that were active at the time.
// Some faults stop the whole cluster, so that writes cannot succeed. Their
// outages count only from the end of the fault.
func (r *Result) attribute() {
	r.Calm = 0
	for _, o := range r.Load.Outages {
		from, to := r.Load.Start.Add(o.From), r.Load.Start.Add(o.To)
		blamed := false
		for i := range r.Windows {
			w := &r.Windows[i]
			if w.NotRun != "" || !from.Before(w.Recovered.Add(settled)) || !to.After(w.Began) {
				continue
			}
			blamed = true
			begin := from
			if w.Down && begin.Before(w.Healed) {
				begin = w.Healed
			}
			w.Unavailable = max(w.Unavailable, to.Sub(begin))
		}
		if !blamed {
			r.Calm = max(r.Calm, o.Duration())
		}
	}
}

// Checks returns all checks of the campaign and their results.
func (r *Result) Checks() []workload.Check {
	var checks []workload.Check
	add := func(label, name string, passed bool, format string, args ...any) {
		checks = append(checks, workload.Check{Label: label, Name: name, Passed: passed, Detail: fmt.Sprintf(format, args...)})
	}
	complete := r.Load != nil && r.Verdict != nil && r.ran() > 0
	add("fault injection", "the campaign was completed", complete && r.Failure == "" && !r.Interrupted, "%s", r.completion())
	if r.Load != nil {
		checks = append(checks, workload.IntegrityCheck(r.Load))
	}
	if r.Load != nil && r.Load.Generator.Asked > 0 {
		// Faults delay the load on purpose, so a campaign cannot demand its full rate.
		g := r.Load.Generator
		add("request rate", "at least half of the requested load was sent", g.Reached >= g.Asked/2, "%.0f of %.0f operations/s", g.Reached, g.Asked)
	}
	if v := r.Verdict; v != nil {
		count := func(kinds ...check.Kind) (n int) {
			for _, k := range kinds {
				n += v.Counts[k]
			}
			return n
		}
		add("linearizability", "the recorded history is linearizable", v.Outcome() == check.Passed, "%s: %s", v.Outcome(), r.Figures())
		checks = append(checks, r.transactionChecks()...)
		checks = append(checks, r.queueChecks()...)
		wrong := count(check.Diverged, check.Corrupt)
		add("replica consistency", "all copies are equal", r.Partitions > 0 && wrong == 0, "%d partitions, %d differences", r.Partitions, wrong)
		add("nodes that crashed", "no node stopped unless its disk failed", count(check.Crashed) == 0, "%d did", count(check.Crashed))
		add("primaries per epoch", "each epoch has one primary", r.Epochs > 0 && count(check.TwoPrimaries) == 0, "%d epochs, %d with two", r.Epochs, count(check.TwoPrimaries))
	}
	if r.Budget > 0 && r.Load != nil {
		worst, which := r.Calm, "between faults"
		for _, w := range r.Windows {
			if w.Unavailable > worst {
				worst, which = w.Unavailable, w.Fault
			}
		}
		if r.Load.Generator.Invalid {
			which += "; but " + r.Load.Generator.Limit + ", so this includes delays of the load generator"
		}
		checks = append(checks, workload.Check{
			Name:    fmt.Sprintf("unavailable for at most %v because of a fault", r.Budget),
			Label:   "longest write stall",
			Passed:  worst <= r.Budget,
			Detail:  fmt.Sprintf("%v, %s", timing.Round(worst), which),
			Limit:   r.Budget.String(),
			Problem: fmt.Sprintf("%v exceeds the limit of %v (%s)", timing.Round(worst), r.Budget, which),
		}.RequireWrites(r.Load))
	}
	return checks
}

// Coverage says how many faults were injected, and what did not run.
func (r *Result) Coverage() string {
	return fmt.Sprintf("faults injected: %d%s", r.ran(), r.notRunSuffix())
}

// notRunSuffix lists the faults and checks that did not run. It is "" if all ran.
func (r *Result) notRunSuffix() string {
	skipped := slices.Concat(r.skipped(), r.transactionsSkipped())
	if len(skipped) == 0 {
		return ""
	}
	return "; NOT RUN: " + strings.Join(skipped, ", ")
}

func (r *Result) completion() string {
	text := fmt.Sprintf("%d faults%s", r.ran(), r.notRunSuffix())
	if r.Interrupted {
		return text + "; interrupted"
	}
	if r.Failure != "" {
		return text + "; " + r.Failure
	}
	return text
}

// skipped returns the names of the faults that were never injected.
func (r *Result) skipped() []string {
	ran := map[string]bool{}
	for _, w := range r.Windows {
		if w.NotRun == "" {
			ran[strings.Join(w.Names, "+")] = true
		}
	}
	var names []string
	for _, w := range r.Windows {
		if name := strings.Join(w.Names, "+"); !ran[name] && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// Figures returns a one-line summary of the recorded operations and the
// violations.
func (r *Result) Figures() string {
	v := r.Verdict
	var wrong []string
	for _, k := range []check.Kind{check.Lost, check.Duplicated, check.Stale, check.Torn, check.Phantom, check.Undecided} {
		wrong = append(wrong, fmt.Sprintf("%d %s", v.Counts[k], k))
	}
	return fmt.Sprintf("%d operations: %d ok, %d failed, %d unknown; %s", v.OK+v.Failed+v.Unknown, v.OK, v.Failed, v.Unknown, strings.Join(wrong, ", "))
}

// Passed reports whether all checks passed.
func (r *Result) Passed() bool { return r.Report("").Passed() }

// Report returns the results in the format of a load report.
func (r *Result) Report(title string) *workload.Report {
	rep := &workload.Report{Heading: title, Load: r.Load, Checks: r.Checks()}
	for _, w := range r.Windows {
		if w.NotRun == "" {
			rep.Faults = append(rep.Faults, workload.Fault{Name: w.Fault, From: w.Began, To: w.Healed})
		}
	}
	return rep
}
