package lease

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Manager manages the sessions during one term of the leader. One goroutine both
// renews and ends them, so no session is ended while its renewal is in progress. The
// Table makes the decisions.
type Manager struct {
	Term uint64
	// Wanted reports whether the process of a session is known to run, and tries to renew it. It may
	// be nil, and must be set before Run.
	Wanted func(state.Session) bool
	// Confirm returns nil if this node still led the term at some moment after the call. Any later
	// leader then counts the sessions from a later moment. It must be set before Run.
	Confirm func(context.Context) error

	clock      Clock
	state      *state.Machine
	apply      func(ctx context.Context, c state.Command) (state.Result, error)
	dropCopies bool
	log        *slog.Logger
	renewals   chan renewal
	// done is closed when run returns.
	done chan struct{}

	// mu guards the table, which is nil before run.
	mu    sync.Mutex
	table *Table
}

// NewManager returns the manager for a term of this leader. apply proposes a command
// without retries.
func NewManager(term uint64, clock Clock, machine *state.Machine, apply func(context.Context, state.Command) (state.Result, error), dropCopies bool, log *slog.Logger) *Manager {
	return &Manager{
		Term: term, clock: clock, state: machine, apply: apply, dropCopies: dropCopies, log: log,
		renewals: make(chan renewal), done: make(chan struct{}),
	}
}

type renewal struct {
	req   RenewRequest
	reply chan RenewResponse
}

// Renew renews the session with the next confirmation.
func (sm *Manager) Renew(ctx context.Context, req RenewRequest) (RenewResponse, error) {
	r := renewal{req: req, reply: make(chan RenewResponse, 1)}
	select {
	case sm.renewals <- r:
	case <-sm.done:
		return RenewResponse{}, fmt.Errorf("%w: the term of the leader has ended", fault.ErrNoLeader)
	case <-ctx.Done():
		return RenewResponse{}, ctx.Err()
	}
	select {
	case resp := <-r.reply:
		return resp, nil
	case <-ctx.Done():
		return RenewResponse{}, ctx.Err()
	}
}

// AppliedIndex returns the last Raft index that the session reported, or 0.
func (sm *Manager) AppliedIndex(s state.Session) uint64 {
	sm.mu.Lock()
	defer sm.mu.Unlock()
	if sm.table == nil {
		return 0
	}
	return sm.table.Applied[s]
}

// HasRenewed reports whether the session was renewed in this term. Its [Manager.AppliedIndex] may
// still be 0 then, because Raft updates that index only after it has passed the entries on.
func (sm *Manager) HasRenewed(s state.Session) bool {
	sm.mu.Lock()
	defer sm.mu.Unlock()
	if sm.table == nil {
		return false
	}
	_, renewed := sm.table.Applied[s]
	return renewed
}

// KnowsOthers reports whether enough is known to register the node with DropCopies.
func (sm *Manager) KnowsOthers(m *topology.Map, registering topology.Node) bool {
	now := sm.clock.Now()
	sm.mu.Lock()
	defer sm.mu.Unlock()
	return sm.table != nil && sm.table.KnowsOthers(m, registering, now)
}

// GatherDelay is how long the Manager collects renewals for one confirmation.
const GatherDelay = 5 * time.Millisecond

// Run works until the term has ended.
func (sm *Manager) Run(ctx context.Context) {
	defer close(sm.done)
	sm.begin()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		var batch []renewal
		select {
		case <-ctx.Done():
			return
		case r := <-sm.renewals:
			batch = append(batch, r)
			_ = sleep.For(ctx, GatherDelay)
		case <-timer.C:
		}
		batch = append(batch, sm.waiting()...)
		if len(batch) > 0 && !sm.renewAll(ctx, batch) || !sm.endExpired(ctx) {
			return
		}
		timer.Reset(sm.nextCheck())
	}
}

func (sm *Manager) begin() {
	m := sm.state.Map()
	table := NewTable(sm.Term, m, sm.clock.Now(), sm.dropCopies)
	sm.mu.Lock()
	defer sm.mu.Unlock()
	sm.table = table
}

// waiting returns the renewals that have arrived since.
func (sm *Manager) waiting() []renewal {
	var out []renewal
	for {
		select {
		case r := <-sm.renewals:
			out = append(out, r)
		default:
			return out
		}
	}
}

// renewAll grants the renewals after one confirmation. It reports whether the term continues.
func (sm *Manager) renewAll(ctx context.Context, batch []renewal) bool {
	requests := make([]RenewRequest, len(batch))
	for i, r := range batch {
		requests[i] = r.req
	}
	err := sm.Confirm(ctx)
	for i, answer := range sm.renewed(requests, err) {
		batch[i].reply <- answer
	}
	return sm.goesOn(ctx, "renew sessions", err)
}

func (sm *Manager) renewed(requests []RenewRequest, err error) []RenewResponse {
	m := sm.state.Map()
	now := sm.clock.Now()
	sm.mu.Lock()
	defer sm.mu.Unlock()
	return sm.table.Renewed(requests, err, m, now)
}

// endExpired ends expired sessions. It reports whether the term continues.
func (sm *Manager) endExpired(ctx context.Context) bool {
	ending, due := sm.ending()
	if !due {
		return true
	}
	sm.log.Warn("sessions expired: the nodes did not renew them", "sessions", ending.Sessions)
	_, err := sm.apply(ctx, ending)
	return sm.goesOn(ctx, "end sessions", err)
}

// EndProcess ends the session of a process that has ended, without waiting for its lease.
// If the process has no open session, nothing changes: the report is late, or repeated.
// A renewal may be in progress, because no process is left that could use its lease.
//
// With DropCopies, EndProcess returns an error until the leader knows which other nodes are
// up. Otherwise it could drop the copies of this node in favour of those of a dead one.
func (sm *Manager) EndProcess(ctx context.Context, node, process string) error {
	session, open := state.SessionOf(sm.state.Map(), node, process)
	if !open {
		return nil
	}
	if next := (topology.Node{ID: node, Incarnation: session.Incarnation + 1}); sm.dropCopies && !sm.KnowsOthers(sm.state.Map(), next) {
		return fmt.Errorf("%w: the leader does not know yet which nodes are up", fault.ErrNoLeader)
	}
	sm.log.Warn("session ended: the process of the node has ended", "session", session)
	_, err := sm.apply(ctx, state.EndSession{Term: sm.Term, Sessions: []state.Session{session}, DropCopies: sm.dropCopies})
	return err
}

func (sm *Manager) ending() (state.EndSession, bool) {
	m := sm.state.Map()
	now := sm.clock.Now()
	sm.mu.Lock()
	defer sm.mu.Unlock()
	if sm.Wanted != nil {
		sm.table.SpareUnheard(now, sm.Wanted)
	}
	return sm.table.Ending(m, now)
}

func (sm *Manager) nextCheck() time.Duration {
	now := sm.clock.Now()
	sm.mu.Lock()
	defer sm.mu.Unlock()
	return sm.table.NextCheck(now)
}

// goesOn reports whether the term continues after the outcome. After an error the
// leader starts again, and counts all leases from then.
func (sm *Manager) goesOn(ctx context.Context, operation string, err error) bool {
	if err != nil && ctx.Err() == nil && !errors.Is(err, fault.ErrNoLeader) {
		sm.log.Warn("control plane: "+operation+" failed", "error", err)
	}
	return err == nil
}
