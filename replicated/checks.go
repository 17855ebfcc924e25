package replicated

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/replicated/internal/statediff"
)

// Two mistakes of Apply may show in no answer of another copy: it changes the state and then refuses the command, or
// it leaves another state each time. To find them, a copy must build its state again. So it checks
// only small states, and only for a share of its time.
const (
	// maxCheckedBytes limits the snapshot and the commands after it.
	maxCheckedBytes = 256 << 10
	// A node spends at most one part in checkShare of its time on checks, after checkBurst.
	checkShare = 50
	checkBurst = 500 * time.Millisecond
)

// undoRefusal removes what Apply has changed before it refused a command. It returns false if
// there may be such a trace and it stays. The other copies then have to execute the command too.
func (m *machine[S]) undoRefusal(c entry) bool {
	if !m.leavesTraces && m.size()+m.unsaved > maxCheckedBytes || !m.all.checks.available() {
		return false
	}
	defer m.all.checks.spend(time.Now())
	clean := m.rebuilt()
	if clean.stopped != nil {
		return false
	}
	if statediff.Find(m.state.app, clean.app) == "" {
		return true
	}
	// The difference can have other causes, such as a cache that views fill.
	probe := m.rebuilt()
	if statediff.Find(probe.app, clean.app) != "" {
		return false
	}
	_, _ = probe.apply(c) // only its effect matters
	if field := statediff.Find(probe.app, clean.app); field != "" {
		m.state, m.leavesTraces = clean, true
		m.report(traceProblem, fmt.Sprintf("Apply changes %s and then refuses the command, which cannot always be undone: check a command before you change the state", field))
	}
	return true
}

// checkDeterminism warns if the same commands lead to different states. The primary then logs its
// state with the commands, and the other copies adopt it. The caller holds the lock.
func (m *machine[S]) checkDeterminism() {
	if m.size()+m.unsaved > maxCheckedBytes || !m.all.checks.available() {
		return
	}
	defer m.all.checks.spend(time.Now())
	symptom := m.repeatsDifferently()
	if symptom == "" {
		return
	}
	m.report(determinismProblem, "the same commands "+symptom+": "+fixDeterminism)
	if m.carryState(); m.doubt == inferred {
		m.settled = 0
	}
	if m.pending.at.LSN == 0 {
		_ = m.save() // no replay could bring this state back; save reports its errors
	}
}

// repeatsDifferently executes the commands since the snapshot again, and says what differs.
func (m *machine[S]) repeatsDifferently() string {
	again := m.rebuilt()
	switch {
	case again.stopped != nil && errors.Is(again.stopped.cause, errDiffers):
		return "get different answers"
	case again.stopped != nil, statediff.Find(m.state.app, again.app) == "":
		return ""
	}
	third := m.rebuilt() // the live state can also differ by a cache that views fill
	if field := statediff.Find(third.app, again.app); field != "" && third.stopped == nil {
		return "leave different values in " + field
	}
	return ""
}

// allowance limits the time that a node spends on these checks.
type allowance struct {
	mu sync.Mutex
	// repaid is when the time that was spent no longer counts.
	repaid time.Time
}

func (a *allowance) available() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return time.Until(a.repaid) < checkShare*checkBurst
}

func (a *allowance) spend(began time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.repaid.Before(began) {
		a.repaid = began
	}
	a.repaid = a.repaid.Add(checkShare * time.Since(began))
}
