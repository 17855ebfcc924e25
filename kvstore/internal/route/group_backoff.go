package route

import (
	"errors"
	"math"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// groupBackoff says whether the next requests of a [Pipeline] start one by one or as a group, which is one
// transaction, and how large that may be. It learns from the groups that have failed, so that a long
// pipeline does not make the same mistake again and again. The zero value tries one group for all
// requests.
type groupBackoff struct {
	// alone is the number of requests that start one by one, before the next group is tried.
	alone int
	// aloneAfterChange is how many requests will start one by one after the next [txn.ErrChanged], with
	// which a group fails if a key is written while it reads. The first such failure finds 0 here, and
	// lets one request start alone. The next ones let 4, 16 and so on.
	aloneAfterChange int
	// maxMembers limits the requests of the next groups, after one was too large. 0 is no limit.
	maxMembers int
	// lostTime is how long the failed groups have taken.
	lostTime time.Duration
}

// backoffFactor is the factor by which a groupBackoff changes after a failure.
const backoffFactor = 4

// candidates returns those of the waiting requests that the next group may have.
func (b *groupBackoff) candidates(waiting []message.Request) []message.Request {
	if b.maxMembers == 0 {
		return waiting
	}
	return waiting[:min(len(waiting), b.maxMembers)]
}

// failed backs off after a group has failed with err. tried is the number of requests that were
// candidates for the group, and took is how long it has run.
func (b *groupBackoff) failed(tried int, took time.Duration, err error) {
	b.lostTime += took
	switch {
	case errors.Is(err, txn.ErrChanged):
		b.alone = max(1, b.aloneAfterChange)
		b.aloneAfterChange = b.alone * backoffFactor
	case errors.Is(err, api.ErrTooLarge) && tried > backoffFactor:
		b.maxMembers = tried / backoffFactor
	default: // the error may concern just one request, for example because its partition has no primary
		b.alone = math.MaxInt
	}
}
