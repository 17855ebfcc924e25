package client

import (
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"
)

// headStart is how long [Client.ledCluster] waits for one endpoint before it also asks the next.
const headStart = 100 * time.Millisecond

// ledCluster asks the nodes until one knows the leader. If none does, it returns the first
// answer. Later requests go to the node that gave the answer.
func (c *Client) ledCluster(ctx context.Context) (*clusterAnswer, error) {
	if c.endpoints.size() > 1 {
		if found := c.survey(ctx); found != nil {
			return found, nil
		}
	}
	answer := new(clusterAnswer)
	return answer, c.getJSON(ctx, "/cluster", answer) // it retries, and explains a failure
}

// survey asks each endpoint at most once. The requests overlap, so hosts that drop packets
// cost little more than one timeout together. It returns nil if no node answers.
func (c *Client) survey(ctx context.Context) *clusterAnswer {
	type result struct {
		place  uint64
		answer *clusterAnswer
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first, _ := c.endpoints.pick()
	results := make(chan result, c.endpoints.size())
	var best result
	var started, ended int
	for ended < cap(results) && !best.answer.knowsLeader() {
		var next <-chan time.Time
		if started < cap(results) {
			place := first + uint64(started)
			asking.Go(func() { results <- result{place: place, answer: c.clusterAt(ctx, place)} })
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
		c.endpoints.current.CompareAndSwap(first, best.place)
		c.endpoints.answered(best.place)
	}
	return best.answer
}

// knowsLeader reports whether there is an answer, and it names a leader.
func (a *clusterAnswer) knowsLeader() bool { return a != nil && a.Leader != "" }

// clusterAt returns the answer of one endpoint to GET /cluster, or nil.
func (c *Client) clusterAt(ctx context.Context, place uint64) (answer *clusterAnswer) {
	ctx, cancel := context.WithTimeout(ctx, min(probeTimeout, c.timeout/4))
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://node/cluster", http.NoBody)
	if err != nil {
		return nil
	}
	addr := c.endpoints.addrs[c.endpoints.index(place)]
	resp, err := c.transport.http.RoundTrip(c.transport.addressed(req, addr))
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
	return answer
}
