package route

import (
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// A small request may need more pages of other partitions than it can fetch in its time. For example, they do not
// fit into its memory for prefetching, or a script finds each from the one before. Every retry would time out
// too. So such a request is retried as a large one, which has more memory and a minute.

var errSlowPages = api.Errorf(api.CodeTooLarge, "commands: the request needs too many pages of collections on other nodes: use smaller batches")

// minSlowFetches is the number of fetches below which a stalled node is the likelier cause of a delay.
const minSlowFetches = 16

// pageTimer limits the time in which a small request fetches pages. The zero value has no limit.
type pageTimer struct {
	until   time.Time
	fetches int
}

// limitPages lets small requests fetch pages for half of their remaining time.
func (s *stepSender) limitPages(requests *command.Group) {
	if !requests.Large {
		s.pages.until = s.deadline.Add(-time.Until(s.deadline) / 2)
	}
}

// admit counts a step that fetches pages. It returns errSlowPages if the time is up.
func (p *pageTimer) admit(now time.Time) error {
	p.fetches++
	if !p.until.IsZero() && p.fetches > minSlowFetches && now.After(p.until) {
		return errSlowPages
	}
	return nil
}
