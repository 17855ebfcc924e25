package data

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/httpapi"
	"github.com/skshohagmiah/clusterkit/clusterkit/migration"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// OwnCopies returns the copies on this node that hooks are called for, in the
// order of the partitions.
func (d *Data) OwnCopies() []httpapi.CopyStats {
	copies := []httpapi.CopyStats{}
	m := d.Map()
	if m == nil {
		return copies
	}
	for i := range m.Partitions {
		if stats, ok := d.OwnCopy(&m.Partitions[i]); ok {
			copies = append(copies, stats)
		}
	}
	return copies
}

// OwnCopy returns false unless hooks are called for a copy of the partition on this node.
func (d *Data) OwnCopy(p *topology.Partition) (httpapi.CopyStats, bool) {
	member, ok := state.CopyOn(p, d.ID, d.StoreID)
	if !ok {
		return httpapi.CopyStats{}, false
	}
	progress, ok := d.Hooks.Progress(p.Index, member)
	if !ok {
		return httpapi.CopyStats{}, false
	}
	report := migration.Report{Partition: p.ID, Node: d.ID, Phase: phaseWaiting, Failures: max(0, progress.Attempt-1)}
	if c := d.copier.Load(); c != nil {
		if ofCopier, begun := c.Report(p.Index, member); begun {
			report = ofCopier
		}
	}
	if progress.Source != "" {
		report.Phase = phaseInHook
		report.Source = progress.Source
		report.Seconds = time.Since(progress.Since).Seconds()
	}
	if db := d.db.Load(); db != nil {
		report.Waiting = cmp.Or(db.Waiting(p.Index), report.Waiting)
	}
	report.Reason = progress.Reason
	report.Waiting = cmp.Or(progress.Waiting, report.Waiting)

	stats := httpapi.CopyStats{Partition: p.ID, Phase: string(progress.Phase), Since: progress.Since, Attempt: progress.Attempt, Waiting: report.Waiting}
	if !d.Managed { // otherwise only the application knows the source and the progress
		stats.Report = report
	}
	if progress.Err != nil {
		stats.Error = progress.Err.Error()
	}
	return stats, true
}

// Intake returns what the copier has received in the current rebalance, or nil if there is neither.
func (d *Data) Intake() *migration.Intake {
	c, m := d.copier.Load(), d.Map()
	if c == nil || m == nil || len(m.PendingCopies()) == 0 {
		return nil
	}
	return new(c.Intake())
}

// The phases of a report that the copier has not made.
const (
	phaseWaiting = string(migration.Waiting)
	phaseInHook  = string(migration.InHook)
)

// checkThrottle refuses an entry of the metadata that would be a throttle without effect.
func (d *Data) checkThrottle(key, value string) error {
	if key != migration.OverrideKey || d.copier.Load() == nil {
		return nil
	}
	var override migration.Override
	decoder := json.NewDecoder(strings.NewReader(value))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&override); err != nil {
		return fmt.Errorf(`the throttle: %w: use {"bytes_per_second":33554432,"copies":2}, or one of these fields`, err)
	}
	_, err := migration.OverrideIn(map[string]string{key: value})
	return err
}
