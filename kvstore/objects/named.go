package objects

import (
	"cmp"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// A named timer is a timer and a second key, its name. The value of the name is the first key of the timer.
//
// Invariant: a named timer runs its method only while its name points to it. Only calls of its object
// read or write the name, so the latch of the object orders a cancellation and a delivery.

// MaxTimerNameBytes is the maximum length of the name of a timer.
const MaxTimerNameBytes = 256

// SetTimer is [Func.Schedule] for a call of the object of c, under a name. It replaces the timer that
// this object has under that name, whichever method that one calls. The name is free again when the
// call has succeeded, and the called method may set it again.
//
// The method must belong to the type of that object. To reach another object, let it use Schedule.
func (f *Func[A, R]) SetTimer(c *Call, name string, delay time.Duration, arg A) {
	key, err := objectKey(f.typ.storedName, c.ID())
	encoded, invalid := encode("the argument of a scheduled call", &arg)
	if err == nil && c.rt != nil && key != c.key {
		err = api.Errorf(api.CodeBadRequest, "SetTimer: %q is a method of the type %q, and a named timer calls its own object: use Schedule", f.name, f.typ.name)
	}
	c.CancelTimer(name)
	c.invalid = cmp.Or(c.invalid, err, invalid)
	if c.invalid != nil || c.hasReturned() {
		return
	}
	first := timerKey(c.Now().Add(max(0, delay)), c.key)
	t := timer{Object: key, Method: f.storedName, Arg: encoded, Name: name, First: first}
	c.write(first, t.encode())
	c.write(nameKey(c.key, name), []byte(first))
}

// CancelTimer cancels the timer that this object has under a name, if there is one: see [Func.SetTimer].
// It takes effect in the commit of the method. After that commit, the timer never runs its method,
// even if it was due.
func (c *Call) CancelTimer(name string) {
	c.invalid = cmp.Or(c.invalid, checkTimerName(name))
	if c.invalid != nil || c.hasReturned() {
		return
	}
	first, err := c.namedTimer(name)
	if err != nil {
		c.invalid = err
		return
	}
	if first != "" {
		// A timer that has failed has another key by now. Its next delivery drops it.
		c.write(first, nil)
		c.write(nameKey(c.key, name), nil)
	}
}

func checkTimerName(name string) error {
	if name == "" || len(name) > MaxTimerNameBytes || !utf8.ValidString(name) {
		return api.Errorf(api.CodeBadRequest, "name of the timer: %.64q is invalid: use 1 to %d bytes of UTF-8", name, MaxTimerNameBytes)
	}
	return nil
}

// namedTimer returns the first key of the timer that has a name, or "". It sees the writes of this call.
func (c *Call) namedTimer(name string) (string, error) {
	key := nameKey(c.key, name)
	if i := c.writeOf(key); i >= 0 {
		return string(c.writes[i].Value), nil
	}
	if c.rt == nil {
		return "", nil
	}
	first, err := c.read(key)
	if err != nil {
		return "", err
	}
	if !isTimerBeside(string(first), c.key) { // then it must not be deleted in this partition
		return "", nil
	}
	return string(first), nil
}

// claim reports whether a timer that has arrived may run its method. If so, it frees the timer's name.
func (c *Call) claim(t timer) (bool, error) {
	if t.Name == "" {
		return true, nil
	}
	first, err := c.namedTimer(t.Name)
	if err != nil || first != t.First {
		return false, err
	}
	c.write(nameKey(c.key, t.Name), nil)
	return true, nil
}

// write sets a key, or deletes it with nil. It replaces an earlier write of this call to that key.
func (c *Call) write(key string, value []byte) {
	if i := c.writeOf(key); i >= 0 {
		c.writes[i].Value = value
		return
	}
	c.writes = append(c.writes, command.Write{Key: key, Value: value})
}

// writeOf returns the index of the write to a key, or -1.
func (c *Call) writeOf(key string) int {
	return slices.IndexFunc(c.writes, func(w command.Write) bool { return w.Key == key })
}
