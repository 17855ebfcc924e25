package guard

import (
	"runtime"
	"strings"

	"github.com/dgraph-io/badger/v4"
)

// flattenName ends the name of the method that [Guard.CompactOnce] interrupts.
const flattenName = "badger/v4.(*DB).Flatten"

// interruption is the value of the panic that leaves Flatten.
type interruption struct{}

// flattenCall is the state of one call of [Guard.CompactOnce]. Only its goroutine uses it.
type flattenCall struct{ stepBegun bool }

// CompactOnce compacts some tables of the highest level that has any, and reports whether there was such
// work. Calls must not overlap.
//
// Badger only offers Flatten, which repeats this step until all tables are in one level. It cannot be
// cancelled, and never ends while writes keep adding tables. But it logs between two steps, when it holds
// no lock. So the logger panics there, and Flatten's deferred call restarts the routine compactions.
func (g *Guard) CompactOnce(db *badger.DB) (compacted bool, err error) {
	g.flattening.Store(&flattenCall{})
	defer g.flattening.Store(nil)
	defer func() {
		p := recover()
		if _, interrupted := p.(interruption); interrupted {
			compacted = true
		} else if p != nil {
			panic(p)
		}
	}()
	return false, db.Flatten(1)
}

// interruptFlatten panics if Flatten logs again after a step. Only a method of the logger may call it.
func (g *Guard) interruptFlatten() {
	call := g.flattening.Load()
	if call == nil {
		return
	}
	const skipped = 4 // runtime.Callers, this function, the logger, and Badger's wrapper of the logger
	var callers [1]uintptr
	runtime.Callers(skipped, callers[:])
	frame, _ := runtime.CallersFrames(callers[:]).Next()
	switch {
	case strings.Contains(frame.Function, flattenName+".func"): // the function literal that runs a step
		call.stepBegun = true
	case strings.HasSuffix(frame.Function, flattenName) && call.stepBegun:
		panic(interruption{})
	}
}
