package bulk

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// pausedForWrite is the value of [api.TimersPausedKey], unless an operator has set that key.
const pausedForWrite = "a restore or import is incomplete"

// timerPause holds back the timers of objects until all records are written. A timer would otherwise
// call an object that is still missing, and so create it with another value.
type timerPause struct {
	client *client.Client
	begun  bool
}

// before returns the records, and begins the pause before the first one that belongs to a timer.
func (p *timerPause) before(ctx context.Context, records Records) Records {
	return func(yield func(Record, error) bool) {
		for r, err := range records {
			if err == nil && r.Key == api.TimersPausedKey {
				continue // the old cluster was paused for its backup
			}
			if err == nil && !p.begun && (strings.HasPrefix(r.Key, api.TimerPrefix) || strings.HasPrefix(r.Key, api.ReceiptPrefix)) {
				p.begun = true
				_, err = p.client.Do(ctx, api.Command{Op: api.OpSet, Key: []byte(api.TimersPausedKey), Value: []byte(pausedForWrite), If: api.IfAbsent})
				if errors.Is(err, api.ErrConditionFailed) {
					err = nil
				}
			}
			if !yield(r, err) {
				return
			}
		}
	}
}

// end ends the pause, also that of an earlier attempt.
func (p *timerPause) end(ctx context.Context) error {
	if !p.begun {
		return nil
	}
	v, err := p.client.Get(ctx, api.TimersPausedKey)
	if err == nil && string(v.Data) == pausedForWrite {
		err = p.client.Delete(ctx, api.TimersPausedKey)
	}
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		return fmt.Errorf("all keys are written, but the timers of objects may still be paused: delete the key %s: %w", api.TimersPausedKey, err)
	}
	return nil
}
