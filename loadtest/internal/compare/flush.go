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
// A verification forces that work, but also reads all data. So measureFlush subtracts the cost of a
// second one, which has nothing to store.
func measureFlush(ctx context.Context, s *servers, writes int) (requestCost, error) {
	backlog, err := s.totalBacklog(ctx)
	if err != nil || backlog == 0 {
		return requestCost{}, err
	}
	withFlush, errFirst := measureVerification(ctx, s, writes)
	remaining, errBacklog := s.totalBacklog(ctx)
	alone, errSecond := measureVerification(ctx, s, writes)
	if err := cmp.Or(errFirst, errBacklog, errSecond); err != nil {
		return requestCost{}, err
	}
	if remaining >= backlog {
		return requestCost{}, fmt.Errorf("the verification did not reduce %s", backlogMetric)
	}
	return requestCost{seconds: withFlush.seconds - alone.seconds, cpuSeconds: withFlush.cpuSeconds - alone.cpuSeconds}, nil
}

// measureVerification returns the cost of [servers.storeBacklog], divided by a number of writes.
func measureVerification(ctx context.Context, s *servers, writes int) (requestCost, error) {
	cpuBefore, errBefore := timing.CPUSeconds(s.pids...)
	began := time.Now()
	err := s.storeBacklog(ctx)
	elapsed := time.Since(began)
	cpuAfter, errAfter := timing.CPUSeconds(s.pids...)
	return costPerRequest(elapsed, cpuAfter-cpuBefore, float64(writes)), cmp.Or(errBefore, err, errAfter)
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
