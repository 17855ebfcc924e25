// Package check records the histories of clients, and decides whether a run of a store is correct. It
// checks the history of each key or group of keys with package model, and names the anomaly in one that
// is not linearizable. It also checks the logs of the nodes, and compares their replicas.
package check

import (
	"fmt"
	"io"
	"slices"
	"time"
)

// Kind is a kind of violation, or of check that could not be completed.
type Kind string

// The kinds. All but the last two are violations.
const (
	// Lost is an acknowledged write that is missing permanently.
	Lost Kind = "lost"
	// Duplicated is a write that was executed more than once.
	Duplicated Kind = "duplicated"
	// Stale is a read that misses a write that was acknowledged before it began.
	Stale Kind = "stale"
	// Torn is a read that shows only a part of a batch.
	Torn Kind = "torn"
	// Unbalanced is a read or a backup in which the total of a bank is wrong.
	Unbalanced Kind = "unbalanced"
	// Corrupt is a value that no client wrote, or a damaged copy.
	Corrupt Kind = "corrupt"
	// Phantom is a visible write that was reported as certainly not executed.
	Phantom Kind = "phantom"
	// NotLinearizable is a history that no order of its operations explains.
	NotLinearizable Kind = "not linearizable"
	// TwoPrimaries is an epoch of a partition that two processes have served.
	TwoPrimaries Kind = "two primaries"
	// Crashed is a node that stopped by itself.
	Crashed Kind = "crashed"
	// Diverged is a copy that differs from another one.
	Diverged Kind = "diverged"

	// Undecided is a check that could not be completed, for example within its
	// timeout.
	Undecided Kind = "undecided"
	// Unread is a key that was written and could not be read back.
	Unread Kind = "unread"
)

// Finding is a violation, or a check that could not be completed.
type Finding struct {
	Kind Kind `json:"kind"`
	// Unit is the key, tag, partition or node that the finding concerns.
	Unit   string `json:"unit"`
	Detail string `json:"detail"`
	// File is the path of the saved history of the unit, without the extension.
	File string `json:"file,omitempty"`
}

func (f Finding) String() string {
	s := fmt.Sprintf("%s: %q: %s", f.Kind, f.Unit, f.Detail)
	if f.File != "" {
		s += fmt.Sprintf(" (%s.jsonl, .html)", f.File)
	}
	return s
}

// Outcome summarizes a verdict in a word.
type Outcome string

// The outcomes. Only Passed is a success.
const (
	Passed   Outcome = "passed"
	Violated Outcome = "violated"
	// Unproved means that some checks could not be completed.
	Unproved Outcome = "undecided"
	// NotRun means that there was nothing to check.
	NotRun Outcome = "not run"
)

// Verdict has the results of all checks. The zero value has none.
type Verdict struct {
	// OK, Failed and Unknown are the numbers of operations with each outcome.
	// Units is the number of independent histories that they form.
	OK      int `json:"ok"`
	Failed  int `json:"failed"`
	Unknown int `json:"unknown"`
	Units   int `json:"units"`
	// Commits is the number of acknowledged transactions that wrote. Audits is the number
	// of answered reads of all accounts of a bank.
	Commits int `json:"commits"`
	Audits  int `json:"audits"`
	// Counts has the number of findings of each kind.
	Counts   map[Kind]int  `json:"counts"`
	Findings []Finding     `json:"findings,omitempty"`
	Took     time.Duration `json:"took"`
}

// Add adds findings to the verdict.
func (v *Verdict) Add(found ...Finding) {
	if v.Counts == nil {
		v.Counts = map[Kind]int{}
	}
	for _, f := range found {
		v.Counts[f.Kind]++
	}
	v.Findings = append(v.Findings, found...)
}

// AddUnread adds a finding if some units could not be read back.
func (v *Verdict) AddUnread(units int) {
	if units > 0 {
		v.Add(Finding{Kind: Unread, Unit: fmt.Sprint(units), Detail: "keys could not be read back"})
	}
}

// Outcome summarizes the verdict in a word.
func (v *Verdict) Outcome() Outcome {
	proved := true
	for kind, n := range v.Counts {
		switch {
		case n == 0:
		case kind == Undecided || kind == Unread:
			proved = false
		default:
			return Violated
		}
	}
	switch {
	case !proved:
		return Unproved
	case v.OK == 0:
		return NotRun
	default:
		return Passed
	}
}

const printedFindings = 10

// WriteTo prints the verdict as text.
func (v *Verdict) WriteTo(w io.Writer) (int64, error) {
	var b []byte
	b = fmt.Appendf(b, "history     %d operations: %d ok, %d not executed, %d of unknown outcome; %d units, checked in %s\n",
		v.OK+v.Failed+v.Unknown, v.OK, v.Failed, v.Unknown, v.Units, v.Took.Round(time.Millisecond))
	b = fmt.Appendf(b, "found      ")
	for _, k := range []Kind{Lost, Duplicated, Stale, Torn, Unbalanced, Corrupt, Phantom, NotLinearizable, TwoPrimaries, Crashed, Diverged, Undecided, Unread} {
		b = fmt.Appendf(b, " %d %s,", v.Counts[k], k)
	}
	b[len(b)-1] = '\n'
	for i, f := range v.sorted() {
		if i == printedFindings {
			b = fmt.Appendf(b, "            and %d more\n", len(v.Findings)-i)
			break
		}
		b = fmt.Appendf(b, "            %s\n", f)
	}
	b = fmt.Appendf(b, "verdict     %s\n", v.Outcome())
	n, err := w.Write(b)
	return int64(n), err
}

// sorted returns the findings with the rarest kinds first.
func (v *Verdict) sorted() []Finding {
	return slices.SortedStableFunc(slices.Values(v.Findings), func(a, b Finding) int { return v.Counts[a.Kind] - v.Counts[b.Kind] })
}
