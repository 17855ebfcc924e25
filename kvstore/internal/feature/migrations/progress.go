package migrations

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Usages measures all partitions, and returns them in order. The status feature implements it.
type Usages interface {
	PartitionUsages(ctx context.Context, noForward bool) ([]api.PartitionState, error)
}

// maxIntakeBytes is more than the size of an intake with the highest number of partitions.
const maxIntakeBytes = 4 << 20

var intakeEndpoint = peer.Endpoint[peer.None, migration.Intake]{
	Method:         http.MethodGet,
	Path:           engine.Path + "intake",
	Answer:         peer.JSON[migration.Intake](),
	MaxAnswerBytes: maxIntakeBytes,
}

func (s *Service) intakeSurvey() peer.Survey[peer.None, migration.Intake] {
	return peer.Survey[peer.None, migration.Intake]{
		Endpoint: &intakeEndpoint,
		Local:    func(context.Context, peer.None) (migration.Intake, error) { return s.core.Engine.Intake(), nil },
	}
}

// PeerRoutes adds the route on which other nodes ask what this one has received.
func (s *Service) PeerRoutes(mux *http.ServeMux) { s.intakeSurvey().Register(mux) }

// Progress returns the progress of the whole rebalance. A node that does not respond counts as if it
// had received nothing.
func (s *Service) Progress(ctx context.Context) (api.Progress, error) {
	m, err := s.core.Map()
	if err != nil || len(m.PendingCopies()) == 0 {
		return api.Progress{}, err
	}
	partitions, err := s.usages.PartitionUsages(ctx, false)
	if err != nil {
		return api.Progress{}, err
	}
	sizes := map[int]uint64{}
	for i, p := range partitions {
		if p.Usage != nil {
			sizes[i] = uint64(p.Usage.Bytes)
		}
	}
	intakes := map[string]migration.Intake{}
	for _, result := range s.intakeSurvey().Run(ctx, s.core.Surveyor(), m.Nodes, peer.None{}) {
		intakes[result.Node.ID] = result.Answer
	}
	rebalance := migration.Overall(m.PendingCopies(), m.Paused, intakes, sizes)
	return api.Progress{Rebalance: (*api.Rebalance)(rebalance)}, nil
}
