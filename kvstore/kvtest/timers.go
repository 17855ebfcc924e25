package kvtest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// timers are the timers that will run, by their keys.
type timers map[string]timer

// timer is what Advance needs to know of a timer.
type timer struct {
	due      time.Time
	Object   string `json:"object"`
	Method   string `json:"method"`
	Failures int    `json:"failures"`
	// Error is the last failure.
	Error string `json:"error"`
}

func (t timer) String() string { return fmt.Sprintf("the call of %q on %s", t.Method, t.Object) }

// readTimers returns the stored timers, or none while they are paused.
func readTimers(kv *client.Client) (timers, error) {
	ctx, cancel := context.WithTimeout(context.Background(), scanTimeout)
	defer cancel()
	found := timers{}
	_, err := kv.Get(ctx, kvwire.TimersPausedKey)
	if !errors.Is(err, api.ErrNotFound) {
		return found, err
	}
	for item, err := range kv.Scan(ctx, api.TimerPrefix, client.ScanOptions{Newer: true}) {
		if err != nil {
			return nil, err
		}
		due, ok := message.TimerDue([]byte(item.Key))
		t := timer{due: due}
		if ok && json.Unmarshal(item.Data, &t) == nil && t.Object != "" { // the store ignores other keys too
			found[item.Key] = t
		}
	}
	return found, nil
}

// panicked returns a timer whose last call has panicked.
func (all timers) panicked() (timer, bool) {
	for _, t := range all {
		if strings.Contains(t.Error, "the method has panicked") {
			return t, true
		}
	}
	return timer{}, false
}

// nextStop returns the next stop, or an error that names a timer that is due.
func (all timers) nextStop(now time.Time) (stop, error) {
	next := stop{in: never}
	for _, t := range all {
		in := t.due.Sub(now)
		if in <= 0 {
			return stop{}, fmt.Errorf("%s has not ended", t)
		}
		if t.Failures < maxFailures && in < next.in {
			next = stop{in, t}
		}
	}
	return next, nil
}
