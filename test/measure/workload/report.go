package workload

import (
	"encoding/json"
	"io"
	"time"
)

// A report shows the results of a load as a table, as JSON, and as a
// self-contained HTML page.

// Report has the results of one run.
type Report struct {
	// Title identifies the run in JSON. Heading is the title of the HTML page.
	Title   string `json:"title"`
	Heading string `json:"-"`
	// Settings has the conditions of the run, in the order in which they are
	// shown.
	Settings []Setting `json:"settings"`
	// Load is the result of the load.
	Load *Result `json:"load"`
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

// longStall is the duration from which a write stall is pointed out even in a run without errors.
const longStall = time.Second

// showsStalls reports whether the text and the charts point out write stalls. In a healthy run, a
// short stall is only a slow write, which the latencies already show.
func (r *Report) showsStalls() bool {
	l := r.Load
	healthy := len(r.Faults) == 0 && l.Writes.Failed+l.Writes.Unknown == 0
	if healthy {
		return l.Unavailable() >= longStall
	}
	return len(l.Outages) > 0
}

// WriteJSON writes the report as JSON.
func (r *Report) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetIndent("", "  ")
	return e.Encode(r)
}
