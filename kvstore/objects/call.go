package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// Call is one run of a method. It is valid until the method returns, and not safe for concurrent use.
//
// A unit test can pass &Call{} or the result of [NewCall] to the function of a method. Such a call
// belongs to no node, and its object does not exist yet. [Func.Scheduled] shows what it has scheduled.
type Call struct {
	// rt and ctx are nil if the call belongs to no node.
	rt      *runtime
	ctx     context.Context
	key, id string
	// read is [command.Invocation.Read].
	read func(key string) ([]byte, error)
	// due is the time of the timer that makes this call, if there is one.
	now, due time.Time

	exists, created, deleted bool
	writes                   []command.Write
	// invalid is the first mistake in a scheduled call.
	invalid  error
	returned atomic.Bool
}

// NewCall returns a call that belongs to no node, with the results of [Call.ID] and [Call.Now].
// The defaults are "unnamed" and [time.Now].
func NewCall(id string, now time.Time) *Call { return &Call{id: id, now: now} }

// ID returns the ID of the object. It is never empty.
func (c *Call) ID() string { return cmp.Or(c.id, "unnamed") }

// Exists reports whether the object existed before this call. An object begins to exist when a
// method changes its zero value, or calls [Call.Create].
func (c *Call) Exists() bool { return c.exists }

// Create stores the object even if its value is still zero.
func (c *Call) Create() { c.created, c.deleted = true, false }

// Delete deletes the object when the method returns.
func (c *Call) Delete() { c.deleted = true }

// Now returns the time of day of most nodes, in UTC. It stays the same during a call. A call that
// was scheduled with a delay sees a time that is later by at least that delay.
func (c *Call) Now() time.Time {
	if c.now.IsZero() {
		c.now = c.timeOfDay()
		if c.now.Before(c.due) { // the clock of the sender is slightly ahead
			c.now = c.due
		}
	}
	return c.now.UTC()
}

func (c *Call) timeOfDay() time.Time {
	if c.rt == nil {
		return time.Now()
	}
	return c.rt.host.Engine.TimeOfDay()
}

// Context returns a context that ends when the caller's time is up, or when the node stops. The
// changes of the method are then dropped, and the next call of the object can begin.
func (c *Call) Context() context.Context {
	ctx := context.Background()
	if c.rt != nil {
		ctx = c.rt.host.NewContext(c.ctx)
	}
	return context.WithValue(ctx, inMethod{}, true)
}

type inMethod struct{}

func checkOutsideMethod(ctx context.Context) error {
	if ctx.Value(inMethod{}) != nil {
		return api.Errorf(api.CodeBadRequest, "a method cannot change other objects directly, because that would outlast its own failure: use Func.Schedule")
	}
	return nil
}

// store sets the value of the object, or deletes it with nil.
func (c *Call) store(value []byte) {
	c.writes = append(c.writes, command.Write{Key: c.key, Value: value})
}

func (c *Call) schedule(due time.Time, t timer) {
	if !c.hasReturned() {
		c.writes = append(c.writes, command.Write{Key: timerKey(due, c.key), Value: t.encode()})
	}
}

// hasReturned reports whether it is too late to change a timer, and logs that mistake.
func (c *Call) hasReturned() bool {
	returned := c.returned.Load()
	if returned {
		c.rt.log.Error("a timer was changed after its method had returned, and the change is dropped: call Schedule, SetTimer and CancelTimer in the method", "object", c.key)
	}
	return returned
}

// run runs a method and counts it. A panic becomes a refusal.
func (c *Call) run(m *method, in command.Invocation) (result []byte, err error) {
	outcome := "panic" // also if the method ends its goroutine
	defer func() {
		c.returned.Store(true)
		value := recover()
		if outcome == "panic" {
			c.rt.log.Error("a method has panicked, so its call has no effect", "object", in.Key, "method", m.name, "panic", fmt.Sprint(value), "stack", string(debug.Stack()))
			c.rt.panics.WithLabelValues(m.typ.name, m.name).Inc()
			err = refuse(errors.New(fmt.Sprint("the method has panicked: ", value)))
		}
		c.rt.calls.WithLabelValues(m.typ.name, m.name, outcome).Inc()
	}()
	result, err = m.run(c, in.Value, in.Arg)
	outcome = "ok"
	if err != nil {
		outcome = "refused"
	}
	return result, err
}
