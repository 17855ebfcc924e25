package backup

import (
	"context"
	"net/http"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine"
	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

const (
	// leaseTimeout is well below [api.BackupLeaseTTL], so that a writer can retry before its lease expires.
	leaseTimeout        = 2 * time.Second
	maxIDBytes          = 128
	maxDestinationBytes = 1024
	maxLeaseJSON        = 16 << 10
)

// leaseEndpoint forwards a lease request to the primary of partition 0.
var leaseEndpoint = &peer.Endpoint[api.BackupLease, api.Code]{
	Method:   http.MethodPost,
	Path:     engine.Path + "backup/lease",
	Question: peer.Gob[api.BackupLease](),
	Answer:   peer.Gob[api.Code](),
	Timeout:  leaseTimeout,
	ReadOnly: true, // it is idempotent
}

func (s *Service) leaseRoute() rest.Route {
	put := func(w http.ResponseWriter, r *http.Request) { rest.RespondEmpty(w, s.putLease(w, r)) }
	return rest.Route{
		Path:    kvwire.PathBackupLease,
		Methods: []rest.Method{rest.Put(put).With(httpkit.Idempotent)},
		Role:    api.RoleReadOnly,
		AllKeys: true,
	}
}

func (s *Service) putLease(w http.ResponseWriter, r *http.Request) error {
	text, err := rest.ReadBody(w, r, maxLeaseJSON)
	if err != nil {
		return err
	}
	var req api.BackupLease
	if err := api.Unmarshal(text, &req); err != nil { // it also rejects invalid UTF-8
		return rest.WithExample(err, `{"backup":"b1","writer":"w1","destination":"s3://bucket/kv","cut_age_ms":0}`)
	}
	switch {
	case req.Backup == "" || len(req.Backup) > maxIDBytes:
		return api.Errorf(api.CodeBadRequest, "backup: use an ID of 1 to %d bytes", maxIDBytes)
	case req.Writer == "" || len(req.Writer) > maxIDBytes:
		return api.Errorf(api.CodeBadRequest, "writer: use an ID of 1 to %d bytes", maxIDBytes)
	case req.Destination == "" || len(req.Destination) > maxDestinationBytes:
		return api.Errorf(api.CodeBadRequest, "destination: use a name of 1 to %d bytes", maxDestinationBytes)
	case req.CutAge < 0:
		return api.Errorf(api.CodeBadRequest, "cut_age_ms: %d is negative: use 0 or more", req.CutAge)
	}
	return s.lease(r.Context(), req)
}

// lease executes a valid request on the primary of partition 0.
func (s *Service) lease(ctx context.Context, req api.BackupLease) error {
	m, err := s.core.Map()
	if err != nil {
		return err
	}
	if m.Protocol < protocol.OrderedCuts {
		return api.Errorf(api.CodeBadRequest, "a continuous backup needs protocol %d, and the cluster uses %d: finish the upgrade", protocol.OrderedCuts, m.Protocol)
	}
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	route := s.core.Engine.Route(ctx, 0)
	for route.Next() {
		var code api.Code
		if route.Replica != nil {
			code, err = s.serveLease(ctx, req)
		} else {
			code, err = leaseEndpoint.Call(ctx, s.core.Engine.Peers(), route.Primary.IP, req)
			err = nameNode(route.Primary, err)
		}
		if err == nil {
			return leaseErrors[code]
		}
		route.Again(&peer.NotExecuted{Cause: err})
	}
	return api.Errorf(api.CodeUnavailable, "the lease of the backup is unavailable: %v", route.Err())
}

// serveLease applies a request to this node's table. It fails unless the node is still the primary of
// partition 0, because a deposed primary would admit a second writer.
func (s *Service) serveLease(ctx context.Context, req api.BackupLease) (api.Code, error) {
	replica := s.core.Replicas.Replica(0)
	if replica == nil {
		return "", engine.ErrNotServing
	}
	if _, err := replica.ConfirmedHead(ctx); err != nil {
		return "", err
	}
	return s.leases.apply(req), nil
}
