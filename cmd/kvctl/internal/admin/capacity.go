package admin

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// unknown stands in a table for a figure that no node has reported.
const unknown = "?"

const resourceTitles = "DISK USED\tDISK FREE\tMEMORY\tUPTIME\tVERSION"

// resourceCells returns the cells below resourceTitles. r may be nil.
func resourceCells(w io.Writer, r *api.Resources) string {
	used, free, memory, up, version := unknown, unknown, unknown, unknown, unknown
	if r != nil {
		memory, up, version = size(float64(r.MemoryBytes)), uptime(time.Duration(r.UptimeSeconds)*time.Second), session.Cell(w, r.Version)
	}
	if r != nil && r.Disk != nil {
		used, free = size(float64(r.Disk.UsedBytes)), size(float64(r.Disk.FreeBytes))+mark(r.Disk.Low(), " LOW", "")
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s", used, free, memory, up, version)
}

// uptime formats a duration with its two largest units.
func uptime(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= day:
		return fmt.Sprintf("%dd%dh", d/day, d%day/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	default:
		return d.String()
	}
}

// usageCells returns the cells for the keys and the bytes of a partition. u may be nil.
func usageCells(u *api.Usage) string {
	if u == nil {
		return unknown + "\t" + unknown
	}
	about := mark(u.Behind, "~", "")
	return fmt.Sprintf("%s%d\t%s%s", about, u.Keys, about, size(float64(u.Bytes)))
}

// totalUsage adds up the partitions. missing is the number of those without figures.
func totalUsage(partitions []client.Partition) (total api.Usage, missing int) {
	for _, p := range partitions {
		if p.Usage == nil {
			missing++
		} else {
			total = total.Plus(*p.Usage)
		}
	}
	return total, missing
}

// largestShown is the number of partitions whose figures the status prints.
const largestShown = 3

// dataNote says how much data the cluster has, and which partitions have most of it.
func dataNote(partitions []client.Partition) string {
	total, missing := totalUsage(partitions)
	if missing == len(partitions) {
		return "Data: unknown"
	}
	note := "Data: " + holds(total)
	if missing > 0 {
		note = fmt.Sprintf("Data: at least %s in %d of %d partitions; the rest is unknown", holds(total), len(partitions)-missing, len(partitions))
	}
	filled := slices.DeleteFunc(slices.Clone(partitions), func(p client.Partition) bool { return p.Usage == nil || p.Usage.Bytes == 0 })
	slices.SortStableFunc(filled, func(a, b client.Partition) int { return cmp.Compare(b.Usage.Bytes, a.Usage.Bytes) })
	var largest []string
	for _, p := range filled[:min(len(filled), largestShown)] {
		largest = append(largest, p.ID+" with "+holds(*p.Usage))
	}
	if len(largest) > 0 {
		note += fmt.Sprintf("\nLargest: %s (kvctl partition ls lists all)", strings.Join(largest, "; "))
	}
	return note
}

func holds(u api.Usage) string {
	return fmt.Sprintf("%s%d %s, %s", mark(u.Behind, "about ", ""), u.Keys, mark(u.Keys == 1, "key", "keys"), size(float64(u.Bytes)))
}

// reclaimNote says how much disk space the nodes are still going to free, or is "".
func reclaimNote(nodes []client.Node) string {
	var amounts []string
	for _, n := range nodes {
		if r := n.Resources; r != nil && r.Disk != nil && r.Disk.ReclaimableBytes > 0 {
			amounts = append(amounts, size(float64(r.Disk.ReclaimableBytes))+" on "+n.ID)
		}
	}
	if len(amounts) == 0 {
		return ""
	}
	return "Disk space still to be reclaimed from former replicas: " + strings.Join(amounts, ", ") + "."
}
