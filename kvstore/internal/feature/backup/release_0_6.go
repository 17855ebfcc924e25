package backup

import (
	"context"
	"crypto/rand"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// takeUnorderedCut is for a cluster whose primaries may run release 0.6.0, which cannot freeze its logs.
// The cut keeps transactions whole, but each primary reads its positions at another time.
func (s *Service) takeUnorderedCut(ctx context.Context) (api.Cut, error) {
	cut := api.Cut{Mark: rand.Text()}
	err := s.core.Router.BetweenTransactions(ctx, func(ctx context.Context) (err error) {
		cut.Positions, err = s.logEnds(ctx, urgentLogs)
		return err
	})
	return cut, err
}
