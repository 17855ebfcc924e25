package objects

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

// None is the argument or the result of a method that has none.
type None = struct{}

// Func is a method with an argument A and a result R. It works on every node, and may be called
// concurrently.
type Func[A, R any] struct{ *method }

// method is a method without its Go types.
type method struct {
	typ *definition
	// storedName is the name in timers and requests. It differs from name after [Func.Formerly].
	name, storedName string
	// run gets the stored object and the JSON of the argument.
	run func(c *Call, stored, arg []byte) (result []byte, err error)
	// checkArg returns an error if run would refuse the JSON of an argument.
	checkArg func(arg []byte) error
}

// Method adds a method to a type. Timers store the name, so a later release that changes it
// needs [Func.Formerly].
//
// f gets a copy of the value, which is zero if the object does not exist. Its maps are not nil. If f
// returns no error, the changes of the value and the scheduled calls are stored together. After an
// error or a panic, nothing is. The methods of one object run one after the other.
//
// If the primary changes before the commit, f runs again on the next one, and only one run counts.
// So whatever f does outside of its object must be safe to repeat.
func Method[T, A, R any](t *Type[T], name string, f func(c *Call, value *T, arg A) (R, error)) *Func[A, R] {
	m := &method{typ: t.definition, name: name, storedName: name, run: untyped(t.definition, f)}
	m.checkArg = func(arg []byte) error {
		_, err := openWhole[A](arg)
		return err
	}
	t.app.define(fmt.Sprintf("method %q of type %q", name, t.name), name, func() bool {
		return t.addMethod(name, m)
	}, codec.Check[A](), codec.Check[R]())
	return &Func[A, R]{m}
}

// Formerly declares the name that the method had in earlier releases, and returns f. Timers and request
// IDs keep using that name, so those of both releases work with both, during a deploy and after a rollback.
// After several renames, declare the first name.
func (f *Func[A, R]) Formerly(name string) *Func[A, R] {
	f.typ.app.define(fmt.Sprintf("earlier name %q of method %q of type %q", name, f.name, f.typ.name), name, func() bool {
		first := f.storedName == f.name
		f.storedName = name
		return first && f.typ.addMethod(name, f.method)
	})
	return f
}

// openWhole decodes JSON, and returns an error if T lacks one of its fields.
func openWhole[T any](data []byte) (*codec.Document[T], error) {
	document, err := codec.Open[T](data)
	if err != nil {
		return nil, err
	}
	return document, document.Whole()
}

// openObject decodes the stored object of a call, and warns of the parts that T cannot read.
func openObject[T any](c *Call, d *definition, stored []byte) (object *codec.Document[T], err error) {
	current, err := d.upgrade(stored)
	if err == nil {
		object, err = codec.Open[T](current)
	}
	if err != nil {
		c.rt.audit.notice(c.key, codec.Unread{}, err)
		return nil, errUnreadable(c.key, err)
	}
	c.rt.audit.notice(c.key, object.Unread, nil)
	if err := object.Unread.Misread(); err != nil {
		return nil, errUnreadable(c.key, err)
	}
	return object, nil
}

// untyped returns f between the decoding of its inputs and the encoding of its outputs.
func untyped[T, A, R any](d *definition, f func(*Call, *T, A) (R, error)) func(*Call, []byte, []byte) ([]byte, error) {
	return func(c *Call, stored, encodedArg []byte) ([]byte, error) {
		object, err := openObject[T](c, d, stored)
		if err != nil {
			return nil, err
		}
		arg, err := openWhole[A](encodedArg)
		if err != nil {
			return nil, incompatible("the argument does not fit the method on %s: %v; %s", c.rt.host.ID, err, fixVersions)
		}
		result, err := f(c, &object.Value, arg.Value)
		if err != nil {
			return nil, refuse(err)
		}
		value, changed, err := object.Save()
		switch {
		case c.invalid != nil:
			return nil, c.invalid
		case c.deleted:
			c.store(nil)
		case errors.Is(err, codec.ErrUnknownField):
			return nil, incompatible("%s on %s: %v; %s", c.key, c.rt.host.ID, err, fixVersions)
		case errors.Is(err, codec.ErrRounded):
			return nil, errUnreadable(c.key, err)
		case err != nil:
			return nil, errUnencodable("the value of "+c.key, err)
		case changed || c.created && !c.exists:
			c.store(withVersion(d.version, value))
		}
		return encode("the result", &result)
	}
}

// MaxBytes limits the JSON of an argument and of a result.
const MaxBytes = 1_000_000

func encode[T any](what string, v *T) ([]byte, error) {
	data, err := codec.Encode(v)
	switch {
	case err != nil:
		return nil, errUnencodable(what, err)
	case len(data) > MaxBytes:
		return nil, api.Errorf(api.CodeTooLarge, "%s has %d bytes as JSON, at most %d are allowed", what, len(data), MaxBytes)
	default:
		return data, nil
	}
}

// Call runs the method on an object, and returns when its changes are on the disks of all in-sync
// copies. It repeats the request through a failover, and the call takes effect once. It ends with the
// context, or after a minute. Only the deadline of the context reaches a primary on another node, so a
// call that is cancelled may still take effect.
//
// An error of the method matches [ErrRefused], and for [errors.Is] also the errors that the method
// has returned or wrapped. Only after [ErrOutcomeUnknown] may the call have taken effect.
func (f *Func[A, R]) Call(ctx context.Context, id string, arg A) (R, error) {
	return f.call(ctx, id, arg, "")
}

// CallOnce is [Func.Call] for a request that the application may repeat, also on another node. For ten
// minutes, further calls of this method with the same id and requestID return the first result or
// refusal, and run nothing, whatever their argument is.
//
// So requestID must be unique among all clients. Let the client make a random one for each request,
// such as [crypto/rand.Text] or a UUID, and send it with each repetition. With a counter, two clients
// would collide, and the second would get the result of the first.
func (f *Func[A, R]) CallOnce(ctx context.Context, id string, arg A, requestID string) (result R, err error) {
	if requestID == "" {
		return result, api.Errorf(api.CodeBadRequest, "requestID: must not be empty")
	}
	return f.call(ctx, id, arg, requestID)
}

func (f *Func[A, R]) call(ctx context.Context, id string, arg A, requestID string) (result R, err error) {
	rt, key, err := f.typ.app.reach(ctx, f.typ.storedName, id)
	encoded, invalid := encode("the argument", &arg)
	if err := cmp.Or(err, invalid, checkOutsideMethod(ctx)); err != nil {
		return result, err
	}
	answer, err := rt.send(ctx, key, f.storedName, encoded, requestID)
	if err != nil {
		return result, err
	}
	if encoded, err = readAnswer(answer); err != nil {
		return result, err
	}
	result, err = codec.Decode[R](encoded)
	if err == nil {
		err = codec.Compare(encoded, &result).Misread()
	}
	if err != nil {
		// The caller must not take this for a call without effect.
		err = api.Errorf(api.CodeOutcomeUnknown, "the call has taken effect, but its result does not fit this version of the program: %v", err)
	}
	return result, err
}

// Schedule calls the method on an object when a delay has passed, which may be 0. It is for use in
// another method or in this one, whose changes are stored in the same commit as the timer.
//
// The scheduled call takes effect once, through crashes, failovers and moves. While it returns an
// error, it is repeated with pauses of up to a minute. Its result is dropped. For a call that can be
// cancelled or replaced, use [Func.SetTimer].
func (f *Func[A, R]) Schedule(c *Call, delay time.Duration, id string, arg A) {
	key, err := objectKey(f.typ.storedName, id)
	encoded, invalid := encode("the argument of a scheduled call", &arg)
	if c.invalid = cmp.Or(c.invalid, err, invalid); c.invalid == nil {
		c.schedule(c.Now().Add(max(0, delay)), timer{Object: key, Method: f.storedName, Arg: encoded})
	}
}

// Timer is a call that a method has scheduled: the arguments of [Func.Schedule].
type Timer[A any] struct {
	// Delay is rounded to milliseconds.
	Delay time.Duration
	ID    string
	Arg   A
}

// Scheduled returns the calls of this method that c has scheduled or set so far and not cancelled, in
// that order. If one of the scheduled calls is invalid, it returns the error with which c would fail.
func (f *Func[A, R]) Scheduled(c *Call) ([]Timer[A], error) {
	if c.invalid != nil {
		return nil, c.invalid
	}
	var timers []Timer[A]
	for _, write := range c.writes {
		due, isTimer := message.TimerDue([]byte(write.Key))
		if !isTimer || write.Value == nil {
			continue
		}
		t, err := decodeTimer(write.Key, write.Value)
		if err != nil {
			return nil, err
		}
		typ, id := splitObjectKey(t.Object)
		if typ != f.typ.storedName || t.Method != f.storedName {
			continue
		}
		arg, err := codec.Decode[A](t.Arg)
		if err != nil {
			return nil, err
		}
		timers = append(timers, Timer[A]{Delay: due.Sub(c.Now()).Truncate(time.Millisecond), ID: id, Arg: arg})
	}
	return timers, nil
}
