package client

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// headStart is how long [Client.ledCluster] waits for one endpoint before it also asks the next.
const headStart = 100 * time.Millisecond

// ledCluster asks the nodes until one knows the leader. If none does, it returns the first
// answer. Later requests go to the node that gave the answer.
func (c *Client) ledCluster(ctx context.Context) (*clusterAnswer, error) {
	if addrs := c.view.Ring.All(); len(addrs) > 1 {
		if found := c.survey(ctx, addrs); found != nil {
			return found, nil
		}
	}
	answer := new(clusterAnswer)
	return answer, c.getJSON(ctx, "/cluster", answer) // it retries, and explains a failure
}

// survey asks each endpoint at most once. The requests overlap, so hosts that drop packets
// cost little more than one timeout together. It returns nil if no node answers.
func (c *Client) survey(ctx context.Context, addrs []string) *clusterAnswer {
	type result struct {
		addr   string
		answer *clusterAnswer
	}
	op := new(operation)
	if !c.transport.admit(ctx, op, time.Now().Add(c.timeout)) {
		return nil
	}
	defer op.releaseSlot()
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan result, len(addrs))
	var best result
	var started, ended int
	for ended < cap(results) && !best.answer.knowsLeader() {
		var next <-chan time.Time
		if started < cap(results) {
			addr := addrs[started]
			asking.Go(func() { results <- result{addr: addr, answer: c.clusterAt(ctx, op.slot.conns, addr)} })
			started++
			next = time.After(headStart)
		}
		select {
		case <-next:
		case r := <-results:
			ended++
			if best.answer == nil || r.answer.knowsLeader() {
				best = r
			}
		}
	}
	if best.answer != nil {
		c.view.Ring.Prefer(best.addr)
	}
	return best.answer
}

// knowsLeader reports whether there is an answer, and it names a leader.
func (a *clusterAnswer) knowsLeader() bool { return a != nil && a.Leader != "" }

// clusterAt returns the answer of one endpoint to GET /cluster, or nil.
func (c *Client) clusterAt(ctx context.Context, conns *clusterview.Transport, addr string) (answer *clusterAnswer) {
	ctx, cancel := context.WithTimeout(ctx, min(probeTimeout, c.timeout/4))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://node/cluster", http.NoBody)
	if err != nil {
		return nil
	}
	cluster, err := c.view.Resolve(ctx, addr)
	if err != nil {
		return nil
	}
	resp, err := conns.Send(cluster, addressed(req, addr))
	if err != nil {
		return nil
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(io.LimitReader(resp.Body, maxStatusBytes))
	if err != nil || resp.StatusCode != http.StatusOK {
		return nil
	}
	if err := json.Unmarshal(body, &answer); err != nil {
		return nil
	}
	cluster.Bind(ctx)
	return answer
}
