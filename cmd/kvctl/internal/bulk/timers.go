package bulk

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// pausedForWrite is the value of [kvwire.TimersPausedKey], unless an operator has set that key.
const pausedForWrite = "a restore or import is incomplete"

// writtenPrefix begins a key that shows that some records were all written. The key of their first
// timer follows, which is unique. Its value is a sum over the keys of all their timers.
const writtenPrefix = "object.imported/"

// IsTimerState reports whether the record is a timer of an object, or a key that controls the delivery of timers.
func (r Record) IsTimerState() bool {
	if r.Database != 0 {
		return false
	}
	for _, prefix := range []string{api.TimerPrefix, kvwire.ReceiptPrefix, kvwire.TimerNamePrefix, writtenPrefix} {
		if strings.HasPrefix(r.Key, prefix) {
			return true
		}
	}
	return r.Key == kvwire.TimersPausedKey
}

// timerGuard makes the timers of objects among some records take effect once. It pauses them until all
// records are written, because a timer would create an object that is still missing. When the same
// records are written again, it leaves the timers out, because they may have arrived since.
type timerGuard struct {
	client *client.Client
	dryRun bool
	// written is the key with writtenPrefix, from the first timer on. earlier is its value, if any.
	written, earlier string
	sum              uint64
	skipped          int
}

// filter returns the records that must be written.
func (g *timerGuard) filter(ctx context.Context, records Records) Records {
	return func(yield func(Record, error) bool) {
		for r, err := range records {
			if err == nil && r.Database != 0 { // objects are only in database 0
				if !yield(r, nil) {
					return
				}
				continue
			}
			ofTimer := strings.HasPrefix(r.Key, api.TimerPrefix) || strings.HasPrefix(r.Key, kvwire.ReceiptPrefix)
			if err == nil && ofTimer && g.written == "" {
				err = g.begin(ctx, r.Key)
			}
			if ofTimer {
				g.sum += xxhash.Sum64String(r.Key)
			}
			ofOldCluster := r.Key == kvwire.TimersPausedKey || strings.HasPrefix(r.Key, writtenPrefix)
			if err == nil && (ofTimer && g.earlier != "" || ofOldCluster) {
				g.skipped++
			} else if !yield(r, err) {
				return
			}
		}
	}
}

func (g *timerGuard) begin(ctx context.Context, first string) error {
	g.written = writtenPrefix + first
	earlier, err := g.client.Get(ctx, g.written)
	if g.earlier = string(earlier.Data); !errors.Is(err, api.ErrNotFound) {
		return err
	}
	if g.dryRun {
		return nil
	}
	_, err = g.client.SetWith(ctx, kvwire.TimersPausedKey, []byte(pausedForWrite), client.SetOptions{If: api.IfAbsent})
	if errors.Is(err, api.ErrConditionFailed) {
		return nil
	}
	return err
}

// end records that all is written, and then ends the pause, also that of an earlier attempt.
func (g *timerGuard) end(ctx context.Context) error {
	sum := strconv.FormatUint(g.sum, 16)
	if g.earlier != "" && g.earlier != sum {
		return fmt.Errorf("object timers were skipped, because an earlier import already wrote some of them: to write them all, at the risk of some firing twice, delete the key %s and rerun the command", g.written)
	}
	if g.written == "" || g.dryRun {
		return nil
	}
	_, err := g.client.Set(ctx, g.written, []byte(sum))
	var pause client.Value
	if err == nil {
		pause, err = g.client.Get(ctx, kvwire.TimersPausedKey)
	}
	if err == nil && string(pause.Data) == pausedForWrite {
		err = g.client.Delete(ctx, kvwire.TimersPausedKey)
	}
	if err != nil && !errors.Is(err, api.ErrNotFound) {
		return fmt.Errorf("all keys are written, but object timers may still be paused: rerun the command: %w", err)
	}
	return nil
}
