package driver

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

const (
	pollInterval = 50 * time.Millisecond
	// attemptWithin is the timeout of one request, so that a frozen node does not
	// delay the requests to the others.
	attemptWithin = 10 * time.Second
)

// Join starts a node that the cluster does not know, and returns its ID. It
// prefers a node that has left, because clients know its address.
func (p *Processes) Join(ctx context.Context) (string, error) {
	for i, n := range p.cluster.Nodes() {
		if n.HasLeft() {
			return n.ID, p.cluster.Readmit(ctx, i)
		}
	}
	i, err := p.cluster.Add()
	if err != nil {
		return "", err
	}
	n := p.cluster.Nodes()[i]
	return n.ID, n.Start(ctx)
}

// Drain moves all data off a node, and waits until the node is empty.
func (p *Processes) Drain(ctx context.Context, node string) error {
	if err := p.order(ctx, node, "drain"); err != nil {
		return err
	}
	return p.await(ctx, fmt.Sprintf("%s to be empty", node), func(s *client.Status) bool {
		return !slices.ContainsFunc(s.Partitions, func(part client.Partition) bool {
			return slices.Contains(part.Members, client.Member{Node: node})
		})
	})
}

// Undrain ends a drain.
func (p *Processes) Undrain(ctx context.Context, node string) error {
	return p.order(ctx, node, "undrain")
}

// Leave removes a node from the cluster, and waits until its process has ended.
func (p *Processes) Leave(ctx context.Context, node string) error {
	i, err := p.cluster.Index(node)
	if err != nil {
		return err
	}
	if err := p.order(ctx, node, "decommission?timeout=5s"); err != nil {
		return err
	}
	return p.cluster.Left(ctx, i)
}

// order sends an administrative request about a node to the cluster. It uses
// the current Raft ID of the node.
func (p *Processes) order(ctx context.Context, node, what string) error {
	var raftID string
	if err := p.await(ctx, node+" to be known", func(s *client.Status) bool {
		for _, n := range s.Nodes {
			if n.ID == node {
				raftID = n.RaftID
			}
		}
		return raftID != ""
	}); err != nil {
		return err
	}
	return p.ask(ctx, node, "/nodes/"+url.PathEscape(raftID)+"/"+what)
}

// ask sends an administrative request to one node after another, except to the
// node that the request is about. It retries until a node has executed the
// request or ctx ends.
func (p *Processes) ask(ctx context.Context, node, path string) error {
	for {
		var failure error
		for _, n := range p.cluster.Nodes() {
			if n.HasLeft() || n.ID == node || !n.Running() {
				continue
			}
			status, body, err := post(ctx, n.HTTPAddr, path)
			switch {
			case err != nil:
				failure = err
			case status == http.StatusNoContent, status == http.StatusOK:
				return nil
			default:
				failure = fmt.Errorf("%s answered %d: %s", n.HTTPAddr, status, body)
			}
		}
		if sleep.For(ctx, pollInterval) != nil {
			return fmt.Errorf("POST %s: %w (%w)", path, failure, context.Cause(ctx))
		}
	}
}

const maxAnswer = 4 << 10

func post(ctx context.Context, addr, path string) (status int, body []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, attemptWithin)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+addr+path, nil)
	if err != nil {
		return 0, nil, err
	}
	resp, err := direct.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer resp.Body.Close()
	body, err = io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	return resp.StatusCode, body, err
}

// await waits until the status of the cluster satisfies reached.
func (p *Processes) await(ctx context.Context, what string, reached func(*client.Status) bool) error {
	for {
		status, err := p.Status(ctx)
		if err == nil && reached(status) {
			return nil
		}
		if sleep.For(ctx, pollInterval) != nil {
			return fmt.Errorf("waiting for %s: %w", what, context.Cause(ctx))
		}
	}
}
