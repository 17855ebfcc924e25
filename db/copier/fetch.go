package copier

import (
	"context"
	"errors"
	"io"
	"net/http"
	"time"

	"golang.org/x/time/rate"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// silenceLimit is how long the other node may send or take nothing before a request is given up.
const silenceLimit = 30 * time.Second

// maxBatchBytes has room for a full page, the largest item, and its key for a second time.
const maxBatchBytes int64 = 3 * appdata.MaxItemBytes

var errSilent = errors.New("it has sent nothing for too long")

// fetch asks the source for a batch, and receives it at the rate of the throttle. It calls
// arrived with the size of each part, and with 0 when it begins to wait for the next one.
func (a *attempt) fetch(ctx context.Context, req request, arrived func(bytes int)) (batch, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(a.patience, func() { cancel(errSilent) })
	defer silence.Stop()

	req.Partition, req.Source = a.partition, a.source
	arrived(0)
	answer, err := route.Open(ctx, a.node.Peers, a.address, req)
	if err != nil {
		return batch{}, explain(ctx, err)
	}
	defer answer.Close()
	if answer.Length < 0 || answer.Length > maxBatchBytes {
		return batch{}, errMalformed
	}

	encoded := make([]byte, answer.Length)
	for rest := encoded; len(rest) > 0; {
		silence.Stop()
		part := a.pace(ctx, req.limiter(a.throttle.In), len(rest))
		silence.Reset(a.patience)
		arrived(0)
		if _, err := io.ReadFull(answer, rest[:part]); err != nil {
			return batch{}, explain(ctx, err)
		}
		arrived(part)
		rest = rest[part:]
	}
	return decodeBatch(encoded)
}

// explain improves the error of a request.
func explain(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case peer.StatusOf(err) == http.StatusNotFound:
		return errors.New("its program does not call CopyPartitions: every node must")
	default:
		return err
	}
}

// pace waits until the limiter has no debt. It returns how many of the next n bytes may pass now, and
// adds them to the debt. Paying afterwards lets a node read and store while it waits.
func (c *Copier) pace(ctx context.Context, limiter *rate.Limiter, n int) (part int) {
	const (
		// A part takes a tenth of a second at most, so a new limit soon takes effect.
		partsPerSecond = 10
		maxPart        = 512 << 10
	)
	for ctx.Err() == nil {
		debt := migration.Debt(limiter)
		if debt == 0 {
			break
		}
		_ = sleep.For(ctx, min(debt, time.Second/partsPerSecond))
	}
	part = min(n, int(min(c.throttle.Rate()/partsPerSecond, maxPart)))
	migration.Owe(limiter, part)
	return part
}
