package workload

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

// Operation is a kind of operation with figures of its own.
type Operation string

// The operations.
const (
	// Read reads a key.
	Read Operation = "read"
	// Update writes a new value to an existing key.
	Update Operation = "update"
	// Insert writes a new key.
	Insert Operation = "insert"
	// ReadScan reads 1 to 100 consecutive keys.
	ReadScan Operation = "scan"
	// ReadModifyWrite reads a key and then gives it a new value.
	ReadModifyWrite Operation = "read-modify-write"
)

// Operations has all operations, in the order of the reports.
var Operations = []Operation{Read, Update, Insert, ReadScan, ReadModifyWrite}

// writes reports whether the operation writes a key.
func (o Operation) writes() bool { return o != Read && o != ReadScan }

const longestScan = 100

// Mix determines how often each operation occurs.
type Mix struct {
	Name string
	// Shares are relative to their sum.
	Shares map[Operation]float64
	// Distribution is how the keys of the operations are chosen.
	Distribution Distribution
}

// Mixes has the workloads of the Yahoo! Cloud Serving Benchmark: Cooper et al.,
// "Benchmarking Cloud Serving Systems with YCSB", 2010.
var Mixes = []Mix{
	{"ycsb-a", map[Operation]float64{Read: 50, Update: 50}, Zipfian},
	{"ycsb-b", map[Operation]float64{Read: 95, Update: 5}, Zipfian},
	{"ycsb-c", map[Operation]float64{Read: 100}, Zipfian},
	{"ycsb-d", map[Operation]float64{Read: 95, Insert: 5}, Latest},
	{"ycsb-e", map[Operation]float64{ReadScan: 95, Insert: 5}, Zipfian},
	{"ycsb-f", map[Operation]float64{Read: 50, ReadModifyWrite: 50}, Zipfian},
}

// Custom is the name of a mix whose shares the user chooses.
const Custom = "custom"

// FindMix returns the mix with a name. For [Custom], shares has the form
// read=50,update=50. For all other mixes it must be empty.
func FindMix(name, shares string) (Mix, error) {
	if name == Custom {
		return parseMix(shares)
	}
	if shares != "" {
		return Mix{}, fmt.Errorf("mix is only for workload %s, not for %s", Custom, name)
	}
	i := slices.IndexFunc(Mixes, func(m Mix) bool { return m.Name == name })
	if i < 0 {
		return Mix{}, fmt.Errorf("unknown workload %q, use one of: %s", name, strings.Join(mixNames(), ", "))
	}
	return Mixes[i], nil
}

func mixNames() []string {
	var names []string
	for _, m := range Mixes {
		names = append(names, m.Name)
	}
	return append(names, Custom)
}

// Even is the custom mix if no shares are given.
var Even = Mix{Custom, map[Operation]float64{Read: 50, Update: 50}, Uniform}

const evenMix = "read=50,update=50"

func parseMix(shares string) (Mix, error) {
	if shares == "" {
		return Even, nil
	}
	m := Mix{Name: Custom, Shares: map[Operation]float64{}, Distribution: Uniform}
	for part := range strings.SplitSeq(shares, ",") {
		name, value, _ := strings.Cut(part, "=")
		share, err := strconv.ParseFloat(value, 64)
		if err != nil {
			return Mix{}, fmt.Errorf("mix has %q: use a form like %s", part, evenMix)
		}
		m.Shares[Operation(name)] = share
	}
	return m, m.validate()
}

func (m Mix) validate() error {
	sum := 0.0
	for o, share := range m.Shares {
		if !slices.Contains(Operations, o) {
			return fmt.Errorf("mix has the unknown operation %q, use some of: %s", o, joined(Operations))
		}
		if !(share >= 0 && share <= maxRate) {
			return fmt.Errorf("mix has %s=%v: use 0 or more", o, share)
		}
		sum += share
	}
	if sum == 0 {
		return fmt.Errorf("mix is empty: use a form like %s", evenMix)
	}
	return nil
}

func joined[T ~string](names []T) string {
	all := make([]string, len(names))
	for i, n := range names {
		all[i] = string(n)
	}
	return strings.Join(all, ", ")
}

// Describe returns the share of each operation as text.
func (m Mix) Describe() string {
	sum := 0.0
	for _, share := range m.Shares {
		sum += share
	}
	var all []string
	for _, o := range Operations {
		if share := m.Shares[o]; share > 0 {
			all = append(all, fmt.Sprintf("%.3g%% %s", 100*share/sum, o))
		}
	}
	return strings.Join(all, ", ")
}

// choose returns the operation for a random number u with 0 <= u < 1.
func (m Mix) choose(u float64) Operation {
	sum := 0.0
	for _, o := range Operations {
		sum += m.Shares[o]
	}
	var last Operation
	for _, o := range Operations {
		if share := m.Shares[o] / sum; share > 0 {
			if u < share {
				return o
			}
			u -= share
			last = o
		}
	}
	return last
}

// ErrUnsupported is returned when a store lacks an operation that the load
// needs.
var ErrUnsupported = errors.New("the store cannot do this")

// fits returns [ErrUnsupported] if a store lacks an operation that the mix
// needs. note explains how scans are replaced, "" if they are not.
func (m Mix) fits(store target.Target) (note string, err error) {
	switch {
	case m.Shares[ReadScan] == 0 || store.Supports(target.Scan):
		return "", nil
	case store.Supports(target.MGet):
		return "the Redis protocol has no range scan, so each scan is one MGET of consecutive keys: use --target client or http to measure scans", nil
	default:
		return "", fmt.Errorf("%w: workload %s scans, and the store can neither scan nor read several keys at once", ErrUnsupported, m.Name)
	}
}
