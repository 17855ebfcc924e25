package workload

import (
	"fmt"
	"slices"
	"strings"
)

// Kind is a way in which a store can contradict what it acknowledged.
type Kind string

const (
	// Lost is an acknowledged write that is missing at the end.
	Lost Kind = "lost write"
	// Stale is a read under load that misses a write that was acknowledged before
	// it began. The final read shows whether that write is lost.
	Stale Kind = "stale read"
	// Phantom is a write that was executed but reported as not executed, or
	// was never sent.
	Phantom Kind = "phantom write"
	// Corrupt is a value that no client wrote, or that was written to another key.
	Corrupt Kind = "corrupt value"
)

// kindsOfViolations has all kinds, the most serious first.
var kindsOfViolations = []Kind{Lost, Corrupt, Phantom, Stale}

// Violation is an answer that contradicts what the store acknowledged.
type Violation struct {
	Kind   Kind   `json:"kind"`
	Key    string `json:"key"`
	Detail string `json:"detail"`
}

func (v Violation) String() string { return fmt.Sprintf("%s: key %q: %s", v.Kind, v.Key, v.Detail) }

// keptViolations is the maximum number of violations of each kind that are
// kept.
const keptViolations = 200

// Violations has the violations of a run.
type Violations struct {
	// Counts has the number of violations of each kind.
	Counts map[Kind]int `json:"counts"`
	// First has the first violations of each kind, the most serious kinds first.
	First []Violation `json:"first"`
}

// Total returns the number of violations.
func (v Violations) Total() (n int) {
	for _, count := range v.Counts {
		n += count
	}
	return n
}

func (v Violations) String() string {
	var all []string
	for _, kind := range kindsOfViolations {
		if n := v.Counts[kind]; n > 0 {
			all = append(all, fmt.Sprintf("%s: %d", kind, n))
		}
	}
	return strings.Join(all, ", ")
}

func (v *Violations) add(one Violation) {
	if v.Counts == nil {
		v.Counts = map[Kind]int{}
	}
	v.Counts[one.Kind]++
	if v.Counts[one.Kind] > keptViolations {
		return
	}
	v.First = append(v.First, one)
	slices.SortStableFunc(v.First, func(a, b Violation) int {
		return slices.Index(kindsOfViolations, a.Kind) - slices.Index(kindsOfViolations, b.Kind)
	})
}
