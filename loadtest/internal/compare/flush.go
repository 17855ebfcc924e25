package compare

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/test/measure/timing"
)

// backlogMetric is the size of a node's committed writes that are not in its storage yet.
const backlogMetric = "kvstore_apply_backlog_bytes"

// measureFlush returns the cost of moving the committed writes from memory to the storage on all
// replicas, divided by a number of writes.
//
// DBSIZE forces that work, but only on the primaries. The followers do the same work later, so
// measureFlush scales the cost from the flushed bytes to the backlog of all nodes. Verifying the
// partitions would flush the followers too, but its scans cost more than the flush.
func measureFlush(ctx context.Context, s *servers, writes int) (requestCost, error) {
	ctx, disconnect := context.WithTimeout(ctx, answerWithin)
	defer disconnect()
	c, err := s.dial(ctx, s.redisAddr)
	if err != nil {
		return requestCost{}, err
	}
	backlog, err := s.totalBacklog(ctx)
	if err != nil {
		return requestCost{}, err
	}
	if backlog == 0 {
		return requestCost{}, nil
	}

	cpuBefore, errBefore := timing.CPUSeconds(s.pids...)
	began := time.Now()
	_, errFlush := c.do(string(dbSize))
	elapsed := time.Since(began)
	cpuAfter, errAfter := timing.CPUSeconds(s.pids...)
	remaining, errBacklog := s.totalBacklog(ctx)
	if err := cmp.Or(errBefore, errFlush, errAfter, errBacklog); err != nil {
		return requestCost{}, err
	}
	if remaining >= backlog {
		return requestCost{}, fmt.Errorf("DBSIZE did not reduce %s", backlogMetric)
	}
	flushedShare := (backlog - remaining) / backlog
	return costPerRequest(elapsed, cpuAfter-cpuBefore, flushedShare*float64(writes)), nil
}

// totalBacklog returns the sum of [backlogMetric] over all nodes.
func (s *servers) totalBacklog(ctx context.Context) (float64, error) {
	var total float64
	for _, n := range s.nodes {
		bytes, err := backlogBytes(ctx, n.HTTPAddr)
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	return total, nil
}

func backlogBytes(ctx context.Context, addr string) (float64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
	if err != nil {
		return 0, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	metrics, err := io.ReadAll(response.Body)
	if err != nil {
		return 0, err
	}
	for line := range strings.Lines(string(metrics)) {
		if value, found := strings.CutPrefix(line, backlogMetric+" "); found {
			return strconv.ParseFloat(strings.TrimSpace(value), 64)
		}
	}
	return 0, fmt.Errorf("the response to GET %s (%s) has no %s", request.URL, response.Status, backlogMetric)
}
