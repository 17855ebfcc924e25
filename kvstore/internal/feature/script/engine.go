// Package script runs the Lua scripts of Redis clients. The sandbox limits each run, and the
// [Engine] limits how many run at once. So the memory of all scripts together is bounded.
//
// A script first runs as a short one, on the task of its request. If it passes those limits, the run
// is dropped, and the script waits for a slot for long ones. So endless loops delay only other
// long scripts.
package script

import (
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"runtime"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature/script/sandbox"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/task"
)

// The limits of a script.
const (
	MaxTime   = time.Second
	MaxMemory = 32 << 20
)

// The limits of a short script. The steps take about a millisecond. Unlike the time, they do not
// depend on the load of the machine.
const (
	shortSteps  = 20_000
	shortTime   = 25 * time.Millisecond
	shortMemory = 1 << 20
	shortAtOnce = 16
)

var (
	errTime   = command.ScriptError("ERR the script did not end within %v or the time of its request, and has written nothing: do less in one script", MaxTime)
	errMemory = command.ScriptError("ERR the script needs more than %d MiB of memory, or %d MiB for one string, and has written nothing: do less in one script", MaxMemory>>20, sandbox.MaxString>>20)
	errBusy   = command.ScriptError("BUSY too many long scripts are running, so this one was not executed: retry")
)

// Engine runs scripts. It is safe for concurrent use.
type Engine struct {
	feature.Base

	log      *slog.Logger
	programs *programs
	replies  *replies
	// suspect has the limits of short. It is for new scripts and those whose last run was long. Many runs
	// up to those limits would hold up the other tasks of a round.
	short, suspect, long lane
}

// lane has the interpreters for the scripts of one class. Each is nil until it is needed.
type lane struct {
	idle          chan *interpreter
	steps, memory int
	time          time.Duration
}

func newLane(size, steps, memory int, time time.Duration) lane {
	l := lane{
		idle:   make(chan *interpreter, size),
		steps:  steps,
		memory: memory,
		time:   time,
	}
	for range size {
		l.idle <- nil
	}
	return l
}

// New returns an engine that runs the scripts of the core's requests.
func New(c *core.Core) *Engine {
	e := newEngine(c.Log)
	c.Router.HandleScripts(e.Run)
	return e
}

// newEngine returns an engine whose scripts write to this log.
func newEngine(log *slog.Logger) *Engine {
	longAtOnce := min(2, max(1, runtime.GOMAXPROCS(0)/2))
	return &Engine{
		log:      log,
		programs: newPrograms(),
		replies:  newReplies(),
		suspect:  newLane(1, shortSteps, shortMemory, shortTime),
		short:    newLane(shortAtOnce, shortSteps, shortMemory, shortTime),
		long:     newLane(longAtOnce, math.MaxInt, MaxMemory, MaxTime),
	}
}

// Run runs a script for a task, and returns its reply. After an error, the caller must drop the
// effects.
func (e *Engine) Run(t *task.Task, deadline time.Time, s *command.Script) (message.Reply, error) {
	p, err := e.programs.get(t, deadline, s.Source)
	if err != nil {
		return message.Reply{}, err
	}
	if p.readOnly {
		s.ReadOnly = true
	}
	if s.Seed == 0 {
		s.Seed = rand.Uint64() | 1
	}
	first := &e.short
	wasLong := p.wasLong.Load()
	if wasLong {
		first = &e.suspect
		t.Leave()
		defer t.Return()
	}
	r, err := e.runIn(first, t, deadline, p, s)
	long := errors.Is(err, sandbox.ErrTime) || errors.Is(err, sandbox.ErrMemory)
	if long != wasLong && err != errBusy { //nolint:errorlint // errors.Is would only compare the codes
		p.wasLong.Store(long)
	}
	if long {
		t.Leave()
		defer t.Return()
		r, err = e.runIn(&e.long, t, deadline, p, s)
	}
	switch {
	case errors.Is(err, sandbox.ErrTime):
		err = errTime
	case errors.Is(err, sandbox.ErrMemory):
		err = errMemory
	}
	return r, err
}

func (e *Engine) runIn(l *lane, t *task.Task, deadline time.Time, p *program, s *command.Script) (message.Reply, error) {
	in, ok := receive(t, deadline, l.idle)
	if !ok {
		return message.Reply{}, errBusy
	}
	var next *interpreter // a panic drops the interpreter
	defer func() { l.idle <- next }()
	if in == nil {
		in = newInterpreter(e.log)
	}
	end := time.Now().Add(l.time)
	if deadline.Before(end) {
		end = deadline
	}
	r, err := in.run(sandbox.Limits{Steps: l.steps, Memory: l.memory, Deadline: end}, p, s)
	if !in.Worn() {
		next = in
	}
	if err == nil && l == &e.long && !e.replies.admit(&r, deadline) {
		return message.Reply{}, errBusy
	}
	return r, err
}

// receive takes a value from a channel, and lets other tasks run while it waits. ok is false if the
// time is up first.
func receive[T any](t *task.Task, deadline time.Time, from <-chan T) (value T, ok bool) {
	select {
	case value = <-from:
		return value, true
	default:
	}
	t.Leave()
	defer t.Return()
	timer := time.NewTimer(time.Until(deadline))
	defer timer.Stop()
	select {
	case value = <-from:
		return value, true
	case <-timer.C:
		return value, false
	}
}
