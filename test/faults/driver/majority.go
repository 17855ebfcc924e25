package driver

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Recover runs kvnode recover on stopped nodes.
func (r *Real) Recover(ctx context.Context, survivors ...string) error {
	return r.cluster.Each(survivors, func(i int) error {
		_, err := r.cluster.Recover(ctx, i, "--yes", "--survivors", strings.Join(survivors, ","))
		return err
	})
}

// CheckRecovered checks that the survivors serve reads, refuse writes without enough copies,
// and refuse a lost node.
func (r *Real) CheckRecovered(ctx context.Context, lost string) error {
	var running []string
	for _, n := range r.cluster.Nodes() {
		if n.Running() {
			running = append(running, n.HTTPAddr)
		}
	}
	cl, err := client.New(client.Config{Endpoints: running, Timeout: 30 * time.Second})
	if err != nil {
		return err
	}
	defer cl.Close()
	const key = "lost-majority"
	for _, err := range cl.Scan(ctx, key, client.ScanOptions{}) { // a scan reads every partition
		if err != nil {
			return fmt.Errorf("the survivors serve no reads: %w", err)
		}
	}
	status, err := cl.Status(ctx)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(status.Partitions, func(part client.Partition) bool { return len(part.Members) >= status.MinInSync }) {
		trying, cancel := context.WithTimeout(ctx, time.Second) // the client retries until then
		defer cancel()
		if _, err := cl.Set(trying, key, nil); err == nil {
			return fmt.Errorf("the survivors accept a write with fewer than %d copies", status.MinInSync)
		} else if !errors.Is(err, api.ErrUnavailable) && !errors.Is(err, api.ErrOutcomeUnknown) {
			return fmt.Errorf("a write to the survivors: %w", err)
		}
	}
	return r.each(ctx, r.cluster.StartLost, lost)
}
