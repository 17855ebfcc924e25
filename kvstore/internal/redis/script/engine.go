// Package script prepares and runs the Lua scripts of clients, with the libraries that Redis adds to Lua.
// The sandbox limits each run, and the [Engine] limits how many run at once. So the memory of all scripts
// together is bounded.
//
// A script first runs as a short one, on the task of its request. If it passes those limits, the run
// is dropped, and the script waits for a slot for long ones. So endless loops delay only other
// long scripts. The script of a large request needs no slot, because that request has a turn.
package script

import (
	"errors"
	"log/slog"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/feature"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script/sandbox"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// The limits of a script in a small request.
const (
	MaxTime   = time.Second
	MaxMemory = 32 << 20
)

const (
	// largeTime is the time of a script in a large request before it has earned any: see allowance.go.
	largeTime = 2 * time.Second
	// workedTime is how much a script in a small request must have earned when its time is up, so that it
	// is repeated in a large one.
	workedTime = MaxTime / 10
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
	errTime = command.ScriptError("ERR the script did not end within %v or the time of its request, and has written nothing: do less in one script", MaxTime)
	// errTimeAtWork is errTime for a script that would get more time in a large request.
	errTimeAtWork = api.Errorf(api.CodeTooLarge, "%s", strings.TrimPrefix(errTime.Message, "ERR "))
	errLargeTime  = command.ScriptError("ERR the script did not end within %v and the time that its calls have earned, or the time of its request, "+
		"and has written nothing: do less in one script", largeTime)
	errBusy = command.ScriptError("BUSY too many long scripts are running, so this one was not executed: retry")
)

func errMemory(memory, oneString int) *api.Error {
	return api.Errorf(api.CodeTooLarge, "the script needs more than %d MiB of memory, or %d MiB for one string, and has written nothing: do less in one script",
		memory>>20, oneString>>20)
}

// Engine runs scripts. It is safe for concurrent use.
type Engine struct {
	feature.Base

	log         *slog.Logger
	programs    *programs
	replies     *replies
	subscribers Subscribers
	// suspect has the limits of short. It is for new scripts and those whose last run was long. Many runs
	// up to those limits would hold up the other tasks of a round.
	short, suspect, long lane
	// large has interpreters for the scripts of large requests, and largeTime is the constant of that name.
	large     sync.Pool
	largeTime time.Duration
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
func New(c *core.Core, subscribers Subscribers) *Engine {
	e := newEngine(c.Log)
	e.subscribers = subscribers
	c.Router.HandleScripts(e.Run)
	return e
}

// newEngine returns an engine whose scripts write to this log.
func newEngine(log *slog.Logger) *Engine {
	longAtOnce := min(2, max(1, machine.Processors()/2))
	return &Engine{
		log:       log,
		programs:  newPrograms(),
		replies:   newReplies(),
		suspect:   newLane(1, shortSteps, shortMemory, shortTime),
		short:     newLane(shortAtOnce, shortSteps, shortMemory, shortTime),
		long:      newLane(longAtOnce, math.MaxInt, MaxMemory, MaxTime),
		large:     sync.Pool{New: func() any { return newInterpreter(log) }},
		largeTime: largeTime,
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
	j := job{task: t, deadline: deadline, program: p, script: s, shared: command.SharedBy[evaluation](s), assumed: assumedReceivers}
	for range maxCounts {
		r, err := e.runOnce(&j)
		if !e.countReceivers(&j) {
			return j.end(r, err)
		}
	}
	return message.Reply{}, errManyCounts
}

// runOnce runs a script to its end, within the limits of its request.
func (e *Engine) runOnce(j *job) (message.Reply, error) {
	if j.script.Request().Large {
		return e.runLarge(j)
	}
	t, p := j.task, j.program
	first := &e.short
	wasLong := p.wasLong.Load()
	if wasLong {
		first = &e.suspect
		t.Leave()
		defer t.Return()
	}
	r, err := e.runIn(first, j)
	long := errors.Is(err, sandbox.ErrTime) || errors.Is(err, sandbox.ErrMemory)
	if long != wasLong && err != errBusy { //nolint:errorlint // errors.Is would only compare the codes
		p.wasLong.Store(long)
	}
	if long {
		t.Leave()
		defer t.Return()
		r, err = e.runIn(&e.long, j)
	}
	switch {
	case errors.Is(err, sandbox.ErrTime):
		err = errTime
	case errors.Is(err, sandbox.ErrMemory):
		err = errMemory(MaxMemory, sandbox.MaxString)
	}
	return r, err
}

// largeMemory returns the memory for the values, the writes and the reply of a script in a large request. It is
// a little over three times the data that the request may write, and enough to return the largest value.
func largeMemory(large *limits.Request) int { return max(large.Arguments+large.Written, 3*large.Value) }

// runLarge runs the script of a large request, which has left the round of its task.
func (e *Engine) runLarge(j *job) (message.Reply, error) {
	large := j.script.Limits()
	allowed := sandbox.Limits{
		Steps:    math.MaxInt,
		Memory:   largeMemory(large),
		Collects: true,
		String:   large.Loaded,
		Deadline: earlier(time.Now().Add(e.largeTime), j.deadline),
	}
	in, _ := e.large.Get().(*interpreter)
	r, err := in.run(allowed, j.deadline, j)
	if !in.Worn() {
		e.large.Put(in)
	}
	switch {
	case errors.Is(err, sandbox.ErrTime):
		err = errLargeTime
	case errors.Is(err, sandbox.ErrMemory):
		err = message.ExplainLimit(large, errMemory(allowed.Memory, allowed.String), allowed.Memory+1, largeMemory(&limits.Large))
	}
	return r, err
}

func (e *Engine) runIn(l *lane, j *job) (message.Reply, error) {
	in, ok := receive(j.task, j.deadline, l.idle)
	if !ok {
		return message.Reply{}, errBusy
	}
	var next *interpreter // a panic drops the interpreter
	defer func() { l.idle <- next }()
	if in == nil {
		in = newInterpreter(e.log)
	}
	end := earlier(time.Now().Add(l.time), j.deadline)
	r, err := in.run(sandbox.Limits{Steps: l.steps, Memory: l.memory, Deadline: end}, end, j)
	if !in.Worn() {
		next = in
	}
	switch {
	case l != &e.long:
	case errors.Is(err, sandbox.ErrTime) && in.allowance.earned >= workedTime:
		return message.Reply{}, errTimeAtWork
	case err == nil && !e.replies.admit(&r, j.deadline):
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
