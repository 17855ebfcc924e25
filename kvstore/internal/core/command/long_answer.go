package command

import (
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/limits"
)

// maxShortAnswer limits the answer of a small request in a cluster that has large requests.
const maxShortAnswer = 4 << 20

// shortAnswer are the small limits with that lower limit for the answer.
var shortAnswer = func() limits.Request {
	lower := limits.Small
	lower.Answer = maxShortAnswer
	return lower
}()

// errLongValue ends a request with these limits before it has read a longer value from the disk. Many such
// reads at once would use up the time of their requests.
var errLongValue = api.Errorf(api.CodeTooLarge, "value: it has more than %d bytes, so only a large request may read it", maxShortAnswer)

// GrowForLongAnswer makes a small request outgrow its limits if its answer is longer than
// [maxShortAnswer]. Any number of small requests run at once, so a hundred GETs of 15 MiB would take
// 1.5 GiB. As large requests, they take turns. It does nothing to a request that cannot grow.
func (r *Request) GrowForLongAnswer() {
	if r.MayGrow() && r.refusal == nil {
		r.limits = &shortAnswer
	}
}
