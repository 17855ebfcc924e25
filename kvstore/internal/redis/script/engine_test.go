package script

import (
	"errors"
	"fmt"
	"log/slog"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/task"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// primary evaluates scripts. Each of its keys has the value 1.
type primary struct {
	engine  *Engine
	timeout time.Duration
	// full is the error for writes that need room.
	full error
	// large makes the requests large ones, with these limits.
	large *limits.Request
}

func newPrimary() *primary {
	return &primary{engine: newEngine(slog.New(slog.DiscardHandler)), timeout: time.Minute}
}

func (p *primary) Run(s *command.Script) (message.Reply, error) {
	return p.engine.Run(task.New(), time.Now().Add(p.timeout), s)
}

func (p *primary) Admit(api.Op, []byte) error { return p.full }

func (*primary) SameDisks([][]byte) bool { return true }

func (*primary) Item([]byte, command.Want) (command.Item, error) {
	return command.Item{Found: true, Data: []byte("1")}, nil
}

func (*primary) Overdue() bool { return false }

func (*primary) Replicas() int { return 0 }

func (*primary) Absence([]byte) string { return "" }

func (p *primary) eval(source string) (command.Outcome, error) {
	var r command.Request
	eval := message.Args{[]byte("eval"), []byte(source), []byte("1"), []byte("k")}
	err := r.Parse(message.Request{Commands: []message.Args{eval}, Large: p.large != nil}, nil)
	if err == nil && p.large != nil {
		err = r.LimitTo(p.large)
	}
	if err != nil {
		return command.Outcome{}, err
	}
	plan := r.Plan()
	plan.Host.Scripts = p
	return new(command.Tx).Evaluate(&plan, command.Time{Clock: 1}, p, nil)
}

func TestLongScriptHasItsEffectsOnce(t *testing.T) {
	p := newPrimary()
	p.engine.long.time = time.Minute
	o, err := p.eval(`for i = 1, 2000 do redis.call("incr", KEYS[1]) end`)
	if err != nil || len(o.Effects) != 1 || string(o.Effects[0].Value) != "2001" {
		t.Errorf("the outcome is %+v, %v", o, err)
	}
}

func TestEndlessLoopWritesNothing(t *testing.T) {
	p := newPrimary()
	p.engine.long.time = 10 * time.Millisecond
	o, err := p.eval(`redis.call("del", KEYS[1]) while true do end`)
	if err != nil || o.Rejected != errTime || len(o.Effects) > 0 {
		t.Errorf("the outcome is %+v, %v", o, err)
	}
}

func TestShortScriptsPassLongOnes(t *testing.T) {
	p := newPrimary()
	p.engine.short.time, p.engine.suspect.time = time.Minute, time.Minute
	for range cap(p.engine.long.idle) {
		<-p.engine.long.idle
	}
	if o, err := p.eval(`return redis.call("incr", KEYS[1])`); err != nil || o.Rejected != nil || o.Replies[0].Int != 2 {
		t.Errorf("the outcome of a short script is %+v, %v", o, err)
	}
	p.timeout = time.Millisecond
	if o, err := p.eval(`while true do end`); err != nil || o.Rejected != errBusy {
		t.Errorf("the outcome of a long script is %+v, %v", o, err)
	}
}

// Endless loops with different sources would otherwise hold up the short scripts.
func TestNewScriptsLeaveTheShortLaneFree(t *testing.T) {
	p := newPrimary()
	p.engine.suspect.time, p.engine.short.idle = time.Minute, nil
	if o, err := p.eval(`return 1`); err != nil || o.Rejected != nil {
		t.Errorf("the outcome of the first run is %+v, %v", o, err)
	}
	p.timeout = time.Millisecond
	if o, err := p.eval(`return 1`); err != nil || o.Rejected != errBusy {
		t.Errorf("the second run has not waited for the short lane: %+v, %v", o, err)
	}
}

func TestLargeRepliesWaitForEarlierOnes(t *testing.T) {
	rs := &replies{limit: largeReply / 2}
	first, second := message.Value(make([]byte, largeReply)), message.List(message.Value(make([]byte, largeReply)))
	if !rs.admit(&first, time.Now()) || rs.admit(&second, time.Now().Add(2*collectEvery)) || !rs.admit(&message.OK, time.Now()) {
		t.Error("only the second large reply must be refused")
	}
	runtime.KeepAlive(first)
	if first = message.OK; !rs.admit(&second, time.Now().Add(time.Minute)) {
		t.Errorf("the memory of a dropped reply still counts after %s", first.Bytes)
	}
}

func TestFullDiskRefusesOnlyScriptsThatStore(t *testing.T) {
	p := newPrimary()
	p.full = api.ErrUnavailable
	if o, err := p.eval(`if not redis.call("set", KEYS[1], 2, "NX") then redis.call("del", KEYS[1]) end`); err != nil || len(o.Effects) != 1 {
		t.Errorf("the outcome of a deletion is %+v, %v", o, err)
	}
	if _, err := p.eval(`pcall(redis.pcall, "set", KEYS[1], 2)`); !errors.Is(err, api.ErrUnavailable) {
		t.Errorf("a write ends with %v", err)
	}
}

func TestEvaluatedScriptsDisplaceOnlyEachOther(t *testing.T) {
	s := NewSources()
	s.evaluated.limit = 10_000
	loaded, err := s.Load(task.New(), time.Now().Add(time.Minute), []byte("return 1"))
	if err != nil {
		t.Fatal(err)
	}
	source := func(i int) []byte { return fmt.Append(nil, "return ", i, strings.Repeat(" ", 1000)) }
	for i := range 100 {
		s.Remember(source(i))
		s.Remember(source(1))
	}
	for digest, want := range map[string]bool{loaded: true, digestOf(source(1)): true, digestOf(source(2)): false, digestOf(source(99)): true} {
		if _, ok := s.Find([]byte(digest)); ok != want {
			t.Errorf("%s is known: %v, want %v", digest, ok, want)
		}
	}
}

func BenchmarkUnlock(b *testing.B) {
	p := newPrimary()
	for b.Loop() {
		if o, err := p.eval(`if redis.call("get", KEYS[1]) == "1" then return redis.call("del", KEYS[1]) else return 0 end`); err != nil || !o.Changes {
			b.Fatal(o, err)
		}
	}
}
