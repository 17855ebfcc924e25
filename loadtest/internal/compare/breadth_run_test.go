package compare

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// breadth is a run of the benchmark of breadth. It measures each row of [sections] on this tree, on a
// peer and on a baseline, in alternating rounds.
type breadth struct {
	// Options has the programs, the rounds and their times. Earlier is the kvnode of the baseline.
	Options
	inputs
	// earlierLibrary is the library's node of the baseline.
	earlierLibrary string
	// filter selects rows by their full names.
	filter *regexp.Regexp
	// rest is the pause between filling the servers and the first round.
	rest time.Duration

	keySpaces map[dataset]*groupedKeys
	outcomes  []*outcome
	// memory has a line for each section.
	memory []string
}

type role string

const ours, peer, baseline role = "ours", "peer", "baseline"

// party is one side of a section.
type party struct {
	*servers
	role role
	// filled has the names of the data that the servers have.
	filled map[string]bool
	// stringKeys has the keys of the filled datasets.
	stringKeys []*keySpace
}

// trial is one row's turn on one party.
type trial struct {
	*breadth
	*party
	// ctx ends with the trial, and closes its connections.
	ctx        context.Context
	cancel     context.CancelCauseFunc
	background sync.WaitGroup
	callers    int
	dataset    dataset
	keys       *groupedKeys
	// collections each have the number of elements in members. See [on].
	collections []string
	members     int
	// length is that of the current run, which is the warm-up or the measurement.
	length time.Duration
	// audit checks the data after the measurement.
	audit func() error
}

// operation writes the data that it needs, if that is missing, and returns the source of its callers.
// Each caller checks its replies.
type operation func(r *trial) (callerSource, error)

type callerSource = func() (caller, error)

func allCall(call caller) callerSource { return func() (caller, error) { return call, nil } }

func asOneRequest(call caller) caller {
	return func() (int, error) {
		_, err := call()
		return 1, err
	}
}

// callersOf uses the callers of "loadtest compare". On etcd, they use gRPC for any access.
func callersOf(a access, cmd command) operation {
	return func(r *trial) (callerSource, error) {
		if err := r.fillKeys(); err != nil {
			return nil, err
		}
		return callerFactory(r.ctx, load{access: a, command: cmd}, r.servers, r.keys.keySpace)
	}
}

// with runs an operation on other keys than those of its section.
func with(d dataset, op operation) operation {
	return func(r *trial) (callerSource, error) {
		r.use(d)
		return op(r)
	}
}

func (r *trial) use(d dataset) {
	if r.keySpaces[d] == nil {
		r.keySpaces[d] = r.keysOf(d)
	}
	r.dataset = d
	r.keys = r.keySpaces[d]
	r.valueBytes = r.keys.valueBytes
}

func (r *trial) fillKeys() error {
	return r.once(r.dataset.name, func() error {
		r.stringKeys = append(r.stringKeys, r.keys.keySpace)
		return fill(r.ctx, r.servers, r.keys.keySpace)
	})
}

// warmCaches reads every key through every kvnode. A follower caches only what clients read, and a short
// run reads too few keys to fill that cache.
func (p *party) warmCaches(ctx context.Context) error {
	ctx, disconnect := context.WithTimeout(ctx, answerWithin)
	defer disconnect()
	return timing.Each(ctx, len(p.nodes), len(p.nodes), func(ctx context.Context, _, node int) error {
		c, err := p.dial(ctx, p.nodes[node].RESPAddr)
		for _, keys := range p.stringKeys {
			for i := 0; i < keys.count() && err == nil; i++ {
				c.queueGet(keys.at(i))
				if len(c.awaited) == keysAtOnce || i == keys.count()-1 {
					err = c.commit(keys)
				}
			}
		}
		return err
	})
}

// once writes the data with a name, unless the party has it.
func (p *party) once(name string, write func() error) error {
	if p.filled[name] {
		return nil
	}
	p.filled[name] = true
	return write()
}

func (b *breadth) run(t *testing.T) {
	b.keySpaces = map[dataset]*groupedKeys{}
	for _, s := range b.sections() {
		t.Run(s.name, func(t *testing.T) { b.runSection(t, s) })
	}
}

// sections returns the sections with the rows that match the filter.
func (b *breadth) sections() (selected []section) {
	for _, s := range sections {
		s.rows = slices.DeleteFunc(slices.Clone(s.rows), func(row breadthRow) bool { return !b.filter.MatchString(s.nameOf(row)) })
		if len(s.rows) > 0 {
			selected = append(selected, s)
		}
	}
	return selected
}

func (s section) nameOf(row breadthRow) string { return s.name + ": " + row.name }

func (b *breadth) runSection(t *testing.T, s section) {
	parties := []*party{b.startParty(t, ours, s.ours)}
	if b.has(s.peer) {
		parties = append(parties, b.startParty(t, peer, s.peer))
	}
	if b.Earlier != "" {
		parties = append(parties, b.startParty(t, baseline, s.ours+earlierSuffix))
	}
	for _, p := range parties {
		for _, row := range s.rows {
			if err := b.prepare(t.Context(), s, row, p, func(*trial, callerSource) error { return nil }); err != nil {
				t.Fatalf("fill %s for %s: %v", p.role, row.name, err)
			}
		}
	}
	_ = sleep.For(t.Context(), b.rest) // the context ends only with the test
	for _, p := range parties {
		if err := p.warmCaches(t.Context()); err != nil {
			t.Fatalf("read the keys of %s: %v", p.role, err)
		}
	}

	for _, row := range s.rows {
		b.outcomes = append(b.outcomes, b.runRow(t, s, row, parties))
	}
	b.recordMemory(t, s, parties)
}

func (b *breadth) runRow(t *testing.T, s section, row breadthRow, parties []*party) *outcome {
	all := &comparison{Options: b.Options, servers: map[system]*servers{}}
	for _, p := range parties {
		all.servers[system(p.role)] = p.servers
	}
	o := &outcome{name: s.nameOf(row), peer: s.peer, runs: map[role][]timing.Result{}}
	for _, p := range timing.Alternate(b.Rounds, parties...) {
		err := b.prepare(t.Context(), s, row, p, func(r *trial, source callerSource) error {
			result, err := r.measure(all, source)
			o.runs[p.role] = append(o.runs[p.role], result)
			fmt.Fprintf(b.Progress, "%-40s %-8s %s\n", o.name, p.role, describe(result))
			return err
		})
		if err != nil {
			t.Errorf("%s, %s: %v", o.name, p.role, err)
			o.failed = true
			break
		}
	}
	return o
}

// has reports whether the program of a peer is known.
func (b *breadth) has(sys system) bool {
	if sys.isValkey() {
		return b.Valkey != ""
	}
	return sys != etcd || b.Etcd != ""
}

// startParty starts servers that end with the test.
func (b *breadth) startParty(t *testing.T, as role, sys system) *party {
	p := &party{role: as, filled: map[string]bool{}}
	var err error
	switch sys {
	case library, onPrimary:
		binary, err := os.Executable()
		if err != nil {
			t.Fatal(err)
		}
		p.servers = startLibrary(t, binary)
	case library + earlierSuffix:
		p.servers = startLibrary(t, b.earlierLibrary)
	default:
		p.servers, err = start(t.Context(), sys, b.Options, t.TempDir())
		if err != nil {
			t.Fatalf("start %s: %v", sys, err)
		}
		t.Cleanup(p.close)
	}
	p.needsWait = sys == valkey
	for _, n := range p.nodes {
		fmt.Fprintf(b.Progress, "%s %s: profiles at http://%s/debug/pprof/\n", as, n.ID, n.PprofAddr)
	}
	return p
}

// prepare calls use with a trial of a row whose data exists, and then ends the trial.
func (b *breadth) prepare(ctx context.Context, s section, row breadthRow, p *party, use func(*trial, callerSource) error) error {
	ctx, stop := context.WithTimeout(ctx, b.WarmUp+b.Duration+2*answerWithin)
	defer stop()
	r := &trial{breadth: b, party: p, callers: row.callers, audit: func() error { return nil }}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	defer r.background.Wait()
	defer r.cancel(nil)
	r.use(s.keys)
	op := row.ours
	if p.role == peer {
		op = row.peer
	}
	source, err := op(r)
	if err != nil {
		return err
	}
	return use(r, source)
}

// measure waits until all servers are idle, and warms the callers up first. One request can take longer
// than a run, so all requests count, with all their time.
func (r *trial) measure(all *comparison, source callerSource) (result timing.Result, err error) {
	if err := all.settle(r.ctx); err != nil {
		return result, err
	}
	callers, err := newCallers(r.ctx, r.callers, source)
	if err != nil {
		return result, err
	}
	for _, length := range []time.Duration{r.WarmUp, r.Duration} {
		r.length = length
		result, err = timing.Load{Clients: callers, ToCompletion: true, Servers: r.pids}.For(r.ctx, 0, length)
		if err := cmp.Or(err, result.FirstError); err != nil {
			return result, err
		}
	}
	if result.Measured == 0 {
		return result, errors.New("no request has completed")
	}
	return result, r.audit()
}

func (b *breadth) recordMemory(t *testing.T, s section, parties []*party) {
	line := s.name + ":"
	for _, p := range parties {
		memory, err := timing.MemoryOf(p.pids...)
		if err != nil {
			t.Fatal(err)
		}
		line += fmt.Sprintf(" %s %d", p.role, memory.Resident>>20)
	}
	b.memory = append(b.memory, line)
}
