package objects

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/objects/internal/codec"
)

// A scheduled call is delivered in three commits. Each can be repeated, by any node and at any time.
//
//  1. The receiver finds no receipt, and then finds that the timer exists. It runs the method, and
//     stores a receipt together with the changes.
//  2. The sender deletes the timer. If the receipt has a failure, it stores a new timer in its place.
//  3. The receipt is deleted.
//
// A second run would need step 1 to miss the receipt and then find the timer, but the timer is deleted
// first. No clock is involved.

// retryBackoff is the pause before a failed call is retried.
var retryBackoff = sleep.Backoff{Min: time.Second, Max: time.Minute}

// timer is the value of a scheduled call.
type timer struct {
	Object   string         `json:"object"`
	Method   string         `json:"method"`
	Arg      jsontext.Value `json:"arg"`
	Failures int            `json:"failures,omitempty"`
	// Error is the last failure, for operators.
	Error string `json:"error,omitempty"`
	// Name and First are set for a named timer. First is the key that it had before any failure.
	//
	// Both are stored as part of the method: "METHOD FIRST NAME". A release without named timers drops
	// unknown fields, and would deliver a cancelled timer. It keeps an unknown method, and postpones it.
	Name  string `json:"-"`
	First string `json:"-"`
}

func (t timer) encode() []byte {
	if t.Name != "" {
		t.Method = strings.Join([]string{t.Method, t.First, t.Name}, " ")
	}
	data, _ := codec.Encode(&t) // its parts are valid UTF-8 and JSON
	return data
}

func decodeTimer(key string, data []byte) (timer, error) {
	t, err := codec.Decode[timer](data)
	if typ, id := splitObjectKey(t.Object); err != nil || typ == "" || id == "" || len(t.Arg) == 0 {
		return t, fmt.Errorf("the value of %s is no timer: delete that key", key)
	}
	if parts := strings.SplitN(t.Method, " ", 3); len(parts) == 3 {
		t.Method, t.First, t.Name = parts[0], parts[1], parts[2]
	}
	return t, nil
}

// readTimer returns a timer, or [api.ErrNotFound].
func (rt *runtime) readTimer(ctx context.Context, key string) (timer, error) {
	stored, err := rt.client.Get(ctx, key)
	switch {
	case errors.Is(err, api.ErrNotFound):
		return timer{}, err
	case err != nil:
		return timer{}, api.Errorf(api.CodeUnavailable, "the timer %s cannot be read: %v", key, err)
	default:
		return decodeTimer(key, stored.Data)
	}
}

// errPaused is returned while [kvwire.TimersPausedKey] exists.
var errPaused = api.Errorf(api.CodeUnavailable, "the timers of objects are paused: complete the restore or import, or delete the key %s", kvwire.TimersPausedKey)

// checkPause returns nil if timers may be delivered. The caller has read its keys before, so it never
// acts on those of a restore that is incomplete.
func (rt *runtime) checkPause(ctx context.Context) error {
	switch _, err := rt.client.Get(ctx, kvwire.TimersPausedKey); {
	case errors.Is(err, api.ErrNotFound):
		return nil
	case err != nil:
		return api.Errorf(api.CodeUnavailable, "the key %s cannot be read: %v", kvwire.TimersPausedKey, err)
	default:
		return errPaused
	}
}

// deliver is step 1. It returns the receipt, which is empty unless the call has failed.
func (rt *runtime) deliver(ctx context.Context, key, receiver string) (failure string, err error) {
	receipt, err := rt.host.Do(ctx, callTimeout, []byte(command.Deliver), []byte(receiver), []byte(receiptKey(key, receiver)), []byte(key))
	return string(receipt), err
}

// settle is steps 2 and 3.
func (rt *runtime) settle(ctx context.Context, key, receiver, failure string) (err error) {
	if failure == "" {
		err = rt.client.Delete(ctx, key)
	} else {
		err = rt.postpone(ctx, key, failure)
	}
	if err != nil {
		return err
	}
	return rt.client.Delete(ctx, receiptKey(key, receiver))
}

// postpone replaces a timer by a later one, unless it is gone.
func (rt *runtime) postpone(ctx context.Context, key, failure string) error {
	t, err := rt.readTimer(ctx, key)
	if err == nil {
		due := rt.host.Engine.TimeOfDay().Add(retryBackoff.Doubled(t.Failures))
		t.Failures, t.Error = t.Failures+1, failure
		_, err = rt.client.Batch(ctx,
			api.Command{Op: api.OpDelete, Key: []byte(key), If: api.IfPresent},
			api.Command{Op: api.OpSet, Key: []byte(timerKey(due, key)), Value: t.encode()})
	}
	if errors.Is(err, api.ErrNotFound) || errors.Is(err, api.ErrConditionFailed) {
		return nil
	}
	return err
}

// discard is step 3 for a receipt whose sender has stopped after step 2.
func (rt *runtime) discard(ctx context.Context, receipt string) error {
	if _, err := rt.client.Get(ctx, timerOf(receipt)); !errors.Is(err, api.ErrNotFound) {
		return err
	}
	return rt.client.Delete(ctx, receipt)
}
