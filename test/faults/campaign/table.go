package campaign

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
	"github.com/skshohagmiah/clusterkit/test/measure/workload"
)

// row summarizes all injections of one kind of fault.
type row struct {
	fault                       string
	times                       int
	unavailable, recovery, down time.Duration
	notRun                      string
}

// rows returns one row for each fault and variant, in alphabetical order.
func (r *Result) rows() []row {
	var rows []row
	for _, w := range r.Windows {
		i := slices.IndexFunc(rows, func(row row) bool { return row.fault == w.Fault })
		if i < 0 {
			i = len(rows)
			rows = append(rows, row{fault: w.Fault})
		}
		row := &rows[i]
		if w.NotRun != "" {
			row.notRun = w.NotRun
			continue
		}
		row.times++
		row.unavailable = max(row.unavailable, w.Unavailable)
		row.recovery = max(row.recovery, w.Recovered.Sub(w.Healed))
		if w.Down {
			row.down = max(row.down, w.Healed.Sub(w.Began))
		}
	}
	slices.SortFunc(rows, func(a, b row) int { return strings.Compare(a.fault, b.fault) })
	return rows
}

// WriteMarkdown writes the results of a campaign as Markdown tables.
func (r *Result) WriteMarkdown(w io.Writer, driver, command string) error {
	verdict := "passed"
	if !r.Passed() {
		verdict = "FAILED"
	}
	fmt.Fprintf(w, "# Faults\n\nWritten by `%s` on %s: %d faults in %v on %s, seed %d. Verdict: **%s**.\n\n",
		command, r.Began.UTC().Format("2006-01-02"), r.ran(), r.Elapsed.Round(time.Second), driver, r.Seed, verdict)
	fmt.Fprintf(w, "| Fault | Injections | Longest write stall | Recovery time | Notes |\n|---|---|---|---|---|\n")
	for _, row := range r.rows() {
		if row.times == 0 {
			fmt.Fprintf(w, "| %s | NOT RUN | | | %s |\n", row.fault, row.notRun)
			continue
		}
		var remark string
		if row.down > 0 {
			remark = fmt.Sprintf("unavailable for up to %v while the fault lasted; counted from its end", timing.Round(row.down))
		}
		fmt.Fprintf(w, "| %s | %d | %v | %v | %s |\n", row.fault, row.times, workload.FormatStall(row.unavailable), timing.Round(row.recovery), remark)
	}
	fmt.Fprintf(w, "| none | | %v | | between faults |\n\n", workload.FormatStall(r.Calm))
	fmt.Fprintf(w, "A write stall is a period without a successful write to one of 16 hash slot ranges. The limit is %v.\n\n", r.Budget)
	fmt.Fprintf(w, "| Check | Result | Details |\n|---|---|---|\n")
	for _, c := range r.Checks() {
		passed := "passed"
		if !c.Passed {
			passed = "**FAILED**"
		}
		fmt.Fprintf(w, "| %s | %s | %s |\n", c.Label, passed, strings.ReplaceAll(c.Explanation(), "|", "\\|"))
	}
	return nil
}

func (r *Result) ran() (n int) {
	for _, row := range r.rows() {
		n += row.times
	}
	return n
}

// WriteText writes the results for a terminal.
func (r *Result) WriteText(w io.Writer) error {
	fmt.Fprintf(w, "\n%-34s %5s  %-12s  %-12s\n", "fault", "times", "unavailable", "recovery")
	for _, row := range r.rows() {
		if row.times == 0 {
			fmt.Fprintf(w, "%-34s NOT RUN: %s\n", row.fault, row.notRun)
			continue
		}
		fmt.Fprintf(w, "%-34s %5d  %-12v  %-12v\n", row.fault, row.times, timing.Round(row.unavailable), timing.Round(row.recovery))
	}
	fmt.Fprintln(w)
	for _, c := range r.Checks() {
		passed := "passed"
		if !c.Passed {
			passed = "FAILED"
		}
		fmt.Fprintf(w, "%s  %s: %s\n", passed, c.Label, c.Explanation())
	}
	if r.Verdict != nil {
		for i, f := range r.Verdict.Findings {
			if i == shownFindings {
				fmt.Fprintf(w, "        and %d more\n", len(r.Verdict.Findings)-i)
				break
			}
			fmt.Fprintf(w, "        %s\n", f)
		}
	}
	return nil
}

const shownFindings = 10

// WriteJSON writes the complete results as JSON.
func (r *Result) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(struct {
		*Result
		Checks []workload.Check `json:"checks"`
		Passed bool             `json:"passed"`
	}{r, r.Checks(), r.Passed()})
}
