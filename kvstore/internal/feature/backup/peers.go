package backup

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Path begins the routes for other nodes. They take a POST. Bodies are in the format of package gob.
const Path = engine.Path + "backup/"

const (
	cutPath  = Path + "cut"
	logsPath = Path + "logs"
	// readTimeout is how long a node waits for the logs of one primary.
	readTimeout = 1500 * time.Millisecond
	// maxBody is more than any request or answer between nodes takes.
	maxBody = 32 << 20
)

// errOldProgram is returned for a node that runs a release without these routes.
var errOldProgram = errors.New("it runs an earlier release")

// share has the ranges of the partitions that one node leads.
type share struct {
	primary *clusterkit.Node
	ranges  []api.LogRange
}

// byPrimary groups ranges, and leaves out those whose partitions have no primary.
func byPrimary(m *clusterkit.Map, ranges []api.LogRange) (shares []share) {
	index := map[string]int{}
	for _, r := range ranges {
		id := m.Partitions[r.Partition].Primary
		i, known := index[id]
		if !known {
			primary := m.Node(id)
			if primary == nil {
				continue
			}
			i, index[id] = len(shares), len(shares)
			shares = append(shares, share{primary: primary})
		}
		shares[i].ranges = append(shares[i].ranges, r)
	}
	return shares
}

// ask reads the shares on all their primaries at once. The reading of a primary that fails is empty.
func (s *Service) ask(ctx context.Context, shares []share) ([]reading, error) {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	readings, failures := make([]reading, len(shares)), make([]error, len(shares))
	var asking sync.WaitGroup
	for i, sh := range shares {
		asking.Go(func() {
			var r reading
			if sh.primary.ID == s.core.ID {
				r, failures[i] = s.readHere(ctx, sh.ranges)
			} else {
				failures[i] = s.post(ctx, sh.primary, logsPath, sh.ranges, &r)
			}
			if failures[i] == nil {
				readings[i] = r
			}
		})
	}
	asking.Wait()
	return readings, errors.Join(failures...)
}

// post sends one request to another node.
func (s *Service) post(ctx context.Context, to *clusterkit.Node, path string, request, answer any) error {
	var encoded bytes.Buffer
	if err := gob.NewEncoder(&encoded).Encode(request); err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+to.IP+path, &encoded)
	if err != nil {
		return err
	}
	resp, body, err := s.client.Do(req, maxBody) //nolint:bodyclose // Do closes it
	switch {
	case err != nil:
		return fmt.Errorf("the node %s does not answer", to.ID)
	case resp.StatusCode == http.StatusNotFound:
		return fmt.Errorf("the node %s: %w", to.ID, errOldProgram)
	case resp.StatusCode != http.StatusOK:
		return fmt.Errorf("the node %s: %s", to.ID, bytes.TrimSpace(body))
	}
	return gob.NewDecoder(bytes.NewReader(body)).Decode(answer)
}

// Handler serves the other nodes below [Path].
func (s *Service) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+cutPath, serve(s, cutTimeout, func(ctx context.Context, _ bool) (api.Cut, error) { return s.cutHere(ctx) }))
	mux.Handle("POST "+logsPath, serve(s, readTimeout, s.readHere))
	return mux
}

// serve returns the handler for the requests that [Service.post] sends.
func serve[Request, Answer any](s *Service, timeout time.Duration, do func(context.Context, Request) (Answer, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithTimeout(r.Context(), timeout)
		defer cancel()
		var request Request
		var answer Answer
		err := gob.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&request)
		if s.core.Cluster.Map() == nil {
			err = errNoMap
		}
		if err == nil {
			answer, err = do(ctx, request)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		_ = gob.NewEncoder(w).Encode(answer) // it fails only if the node has disconnected
	}
}
