package workload

import (
	"fmt"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// Check is a requirement on the store, and whether it was met.
type Check struct {
	// Name identifies the check in JSON. Scripts select checks by it, so it must not change.
	Name string `json:"name"`
	// Passed is also false for a check that could not be decided.
	Passed bool `json:"passed"`
	// Detail explains the result.
	Detail string `json:"detail"`
	// Label replaces Name in all other formats. It names a subject, such as "request rate", and
	// claims nothing, so that a failed check cannot read as a success.
	Label string `json:"-"`
	// Problem, if set, replaces Detail in those formats when the check has failed.
	Problem string `json:"-"`
	// Limit is the threshold that the user has set, if any.
	Limit string `json:"-"`
}

// Explanation returns the text that follows the label.
func (c Check) Explanation() string {
	if !c.Passed && c.Problem != "" {
		return c.Problem
	}
	if c.Limit != "" {
		return c.Detail + " (limit " + c.Limit + ")"
	}
	return c.Detail
}

// RequireWrites fails a check of write stalls if no write succeeded. The length of a stall is then unknown.
// A read-only workload passes, so that a script can use the same limits for all workloads.
func (c Check) RequireWrites(r *Result) Check {
	switch {
	case !c.Passed, r.Writes.OK > 0:
		return c
	case r.Writes.Total() == 0 && r.All.OK > 0:
		c.Detail = "the workload has no writes"
		return c
	case r.Writes.Total() == 0:
		return c.failWith("no operation succeeded")
	default:
		return c.failWith(fmt.Sprintf("no write succeeded in %d attempts", r.Writes.Total()))
	}
}

// failWith returns a failed check that shows the problem in place of a measurement.
func (c Check) failWith(problem string) Check {
	c.Passed = false
	c.Detail = problem
	c.Problem = problem
	return c
}

// Passed reports whether all checks have passed, and there is at least one.
func (r *Report) Passed() bool {
	for _, c := range r.Checks {
		if !c.Passed {
			return false
		}
	}
	return len(r.Checks) > 0
}

// Reason says in one line why the run passed or failed.
func (r *Report) Reason() string {
	if r.Passed() {
		return r.successReason()
	}
	var problems []string
	for _, c := range r.Checks {
		if !c.Passed {
			firstLine, _, _ := strings.Cut(c.Explanation(), "\n")
			problems = append(problems, c.Label+": "+firstLine)
		}
	}
	return strings.Join(problems, "; ")
}

// successReason also mentions errors and long stalls, which fail a run only if they exceed a limit.
func (r *Report) successReason() string {
	all := r.Load.All
	reason := fmt.Sprintf("no acknowledged write was lost; %d keys verified, %d operations succeeded", r.Load.Verified, all.OK)
	if all.Failed+all.Unknown > 0 {
		reason += fmt.Sprintf(", %d failed, %d had an unknown outcome", all.Failed, all.Unknown)
	}
	if stall := r.Load.Unavailable(); stall >= longStall {
		reason += fmt.Sprintf("; writes stalled for up to %v", timing.Round(stall))
	}
	return reason
}

// CheckLimits are the thresholds that a run must not exceed. 0 means no limit.
type CheckLimits struct {
	// P99 is the maximum for the 99th percentile of the latencies. Operations that do not succeed exceed it.
	P99 time.Duration
	// Unavailable is the maximum time in which no write to some part of the keys
	// succeeds.
	Unavailable time.Duration
	// Failures is the maximum share of operations that do not succeed. Here 0 is a
	// limit too, and a negative share means no limit.
	Failures float64
}

// ChecksOf returns the checks of a load. They cover its verdict, whether it ran
// as requested, and the limits.
func ChecksOf(r *Result, limits CheckLimits) []Check {
	checks := []Check{IntegrityCheck(r)}
	if r.Generator.Asked > 0 {
		checks = append(checks, rateCheck(r.Generator))
	}
	if limits.P99 > 0 {
		checks = append(checks, p99Check(r, limits.P99))
	}
	if limits.Unavailable > 0 {
		stall := durationCheck("unavailable", "longest write stall", r.Unavailable(), limits.Unavailable)
		checks = append(checks, stall.RequireWrites(r))
	}
	if limits.Failures >= 0 {
		checks = append(checks, errorRateCheck(r.All.Counts, limits.Failures))
	}
	return checks
}

// IntegrityCheck returns the check that all reads agree with the acknowledged writes.
func IntegrityCheck(r *Result) Check {
	c := Check{
		Name:   "every acknowledged write is there",
		Label:  "data integrity",
		Passed: r.Verdict() == Passed,
		Detail: r.Finding(),
	}
	switch {
	case r.Verdict() == Violated:
		c.Problem = fmt.Sprintf("%d reads contradict acknowledged writes (%v)", r.Violations.Total(), r.Violations)
	case r.Verdict() == Interrupted:
		c.Problem = "not verified, because the run was interrupted"
	case r.All.OK == 0:
		c.Problem = "inconclusive, because no operation succeeded"
	case r.Verdict() == Undecided:
		c.Problem = fmt.Sprintf("inconclusive, because %d of %d keys could not be read back", r.Unreadable, r.Unreadable+r.Verified)
	}
	return c
}

func rateCheck(g Generator) Check {
	c := Check{
		Name:   "the load was as requested",
		Label:  "request rate",
		Passed: g.AsRequested(),
		Detail: fmt.Sprintf("%d operations were sent at up to %.0f/s", g.Sent, g.Asked),
	}
	if c.Passed {
		return c
	}
	cause := "all clients were busy, so raise --clients or lower --rate"
	if g.Invalid {
		cause = "the load generator fell behind schedule, so lower --rate"
	}
	c.Detail = g.Limit
	c.Problem = fmt.Sprintf("the requested rate was not sustained (%.0f of %.0f ops/s); %s", g.Reached, g.Asked, cause)
	return c
}

const nothingMeasured = "no operation was measured"

// p99Check requires that 99% of the operations succeed within the limit. An operation that failed, had an
// unknown outcome or was never sent counts as slower than any limit.
func p99Check(r *Result, limit time.Duration) Check {
	total := r.All.Total() + int64(r.Generator.Unsent)
	required := total - total/100
	shareOfSuccesses := min(1, float64(required)/float64(max(1, r.All.OK)))
	c := durationCheck("99 % of latencies", "p99 latency", r.All.Latencies.Quantile(shareOfSuccesses), limit)
	for _, operation := range Operations {
		if s := r.Operations[operation]; s != nil && s.Total() > 0 && s.OK == 0 {
			return c.failWith(fmt.Sprintf("no %s succeeded in %d attempts", operation, s.Total()))
		}
	}
	switch {
	case total == 0:
		return c.failWith(nothingMeasured)
	case r.All.OK < required:
		return c.failWith(fmt.Sprintf("%d of %d operations did not succeed, so p99 exceeds the limit of %v", total-r.All.OK, total, limit))
	default:
		return c
	}
}

func durationCheck(name, label string, got, limit time.Duration) Check {
	return Check{
		Name:    fmt.Sprintf("%s at most %v", name, limit),
		Label:   label,
		Passed:  got <= limit,
		Detail:  timing.Round(got).String(),
		Limit:   limit.String(),
		Problem: fmt.Sprintf("%v exceeds the limit of %v", timing.Round(got), limit),
	}
}

func errorRateCheck(all timing.Counts, limit float64) Check {
	failed := all.Failed + all.Unknown
	share := float64(failed) / max(1, float64(all.Total()))
	c := Check{
		Name:    fmt.Sprintf("failures at most %g %%", 100*limit),
		Label:   "error rate",
		Passed:  share <= limit,
		Detail:  fmt.Sprintf("%.3g %%, %d operations", 100*share, failed),
		Limit:   fmt.Sprintf("%.6g %%", 100*limit),
		Problem: fmt.Sprintf("%.3g %% (%d operations) exceeds the limit of %.6g %%", 100*share, failed, 100*limit),
	}
	if all.Total() == 0 {
		return c.failWith(nothingMeasured)
	}
	return c
}
