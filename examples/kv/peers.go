package main

import (
	"bytes"
	"context"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/skshohagmiah/clusterkit"
)

func (s *store) sendWrite(ctx context.Context, to *clusterkit.Node, partitionID string, write entries) error {
	var body bytes.Buffer
	if err := gob.NewEncoder(&body).Encode(write); err != nil {
		return err
	}
	_, err := s.call(ctx, http.MethodPost, to, partitionID, &body)
	return err
}

func (s *store) receiveWrite(_ http.ResponseWriter, r *http.Request) error {
	return s.mergeFrom(r.Body, r.PathValue("partition"))
}

func (s *store) fetchPartition(from *clusterkit.Node, partitionID string) error {
	answer, err := s.call(context.Background(), http.MethodGet, from, partitionID, nil)
	if err != nil {
		return err
	}
	return s.mergeFrom(bytes.NewReader(answer), partitionID)
}

// sendPartition answers only on the primary, and only to a node that already gets its writes.
// So each write is in the snapshot, or is sent to that node.
func (s *store) sendPartition(w http.ResponseWriter, r *http.Request) error {
	partition, err := s.ck.GetPartitionByID(r.PathValue("partition"))
	if err != nil {
		return err
	}
	getsWrites := slices.ContainsFunc(s.ck.GetReplicas(partition), func(n clusterkit.Node) bool { return n.ID == r.Header.Get("Node-Id") })
	snapshot := s.local.snapshot(partition.ID)
	if !getsWrites || !s.ck.IsPrimary(partition) {
		return errors.New("only the primary sends a partition, and only to its replicas")
	}
	return gob.NewEncoder(w).Encode(snapshot)
}

func (s *store) mergeFrom(body io.Reader, partitionID string) error {
	var arrived entries
	if err := gob.NewDecoder(body).Decode(&arrived); err != nil {
		return err
	}
	s.local.merge(partitionID, arrived)
	return nil
}

// call sends a request to another node's copy of the partition, and returns the answer.
func (s *store) call(ctx context.Context, method string, node *clusterkit.Node, partitionID string, body io.Reader) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+node.IP+"/copies/"+partitionID, body)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Node-Id", s.ck.GetMyNodeID())
	resp, err := s.client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answered %s: %s", node.ID, resp.Status, bytes.TrimSpace(answer))
	}
	return answer, err
}

// nodesOnly keeps clients out, if the options have a Token.
func (s *store) nodesOnly(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !s.ck.FromNode(r) {
			http.Error(w, "this route is for the nodes of the cluster", http.StatusForbidden)
			return
		}
		next(w, r)
	}
}
