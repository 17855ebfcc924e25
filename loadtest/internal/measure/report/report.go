// Package report writes the results of a load as a table, as JSON, and as a
// self-contained HTML page.
package report

import (
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/skshohagmiah/clusterkit/loadtest/internal/measure/load"
)

// Report has the results of one run.
type Report struct {
	Title string `json:"title"`
	// Settings has the conditions of the run, in the order in which they are
	// shown.
	Settings []Setting `json:"settings"`
	// Load is the result of the load.
	Load *load.Result `json:"load"`
	// Faults has the faults that were injected during the load.
	Faults []Fault `json:"faults"`
	// Checks has the requirements on the store and their results.
	Checks []Check `json:"checks"`
}

// Setting is one condition of the run.
type Setting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Fault is a fault that was injected, with its time.
type Fault struct {
	Name string    `json:"name"`
	From time.Time `json:"from"`
	To   time.Time `json:"to"`
}

// Check is a requirement on the store, and whether it was met.
type Check struct {
	Name string `json:"name"`
	// Passed is also false for a check that could not be decided.
	Passed bool `json:"passed"`
	// Detail explains the result.
	Detail string `json:"detail"`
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

// Limits are the limits on the figures of a load. 0 means no limit.
type Limits struct {
	// P99 is the maximum for the 99th percentile of the latencies.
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
func ChecksOf(r *load.Result, limits Limits) []Check {
	checks := []Check{{"every acknowledged write is there", r.Verdict() == load.Passed, r.Finding()}}
	if g := r.Generator; g.Asked > 0 {
		detail := fmt.Sprintf("%d operations were sent at up to %.0f/s", g.Sent, g.Asked)
		if g.Limit != "" {
			detail = g.Limit
		}
		checks = append(checks, Check{"the load was as requested", g.AsRequested(), detail})
	}
	bounded := func(name string, got, most time.Duration) {
		if most > 0 {
			checks = append(checks, Check{fmt.Sprintf("%s at most %v", name, most), got <= most, load.Round(got).String()})
		}
	}
	bounded("99 % of latencies", r.All.Latencies.Quantile(0.99), limits.P99)
	bounded("unavailable", r.Unavailable(), limits.Unavailable)
	if limits.Failures >= 0 {
		failed := r.All.Failed + r.All.Unknown
		share := float64(failed) / max(1, float64(failed+r.All.OK))
		checks = append(checks, Check{fmt.Sprintf("failures at most %g %%", 100*limits.Failures), share <= limits.Failures, fmt.Sprintf("%.3g %%, %d operations", 100*share, failed)})
	}
	return checks
}

// WriteJSON writes the report as JSON.
func (r *Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}
