package status

import (
	"github.com/prometheus/client_golang/prometheus"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Capacity has the figures of one node.
type Capacity struct {
	Node, Zone string
	Resources  api.Resources
	// Partitions are those whose primary is the node. So the whole cluster has two series
	// for each partition, and their sums count each key once.
	Partitions []api.PartitionState
}

var (
	nodeInfo       = prometheus.NewDesc("node_info", "Always 1. The labels describe this node.", []string{"node", "zone", "version"}, nil)
	uptime         = prometheus.NewDesc("uptime_seconds", "Time since this node was started.", nil, nil)
	memory         = prometheus.NewDesc("memory_bytes", "Resident memory of the process, excluding mapped files.", nil, nil)
	memoryLimit    = prometheus.NewDesc("memory_limit_bytes", "Memory limit of the container, or the machine's memory if there is none.", nil, nil)
	diskUsed       = prometheus.NewDesc("disk_used_bytes", "Disk space used by this node's WAL and data.", nil, nil)
	diskGarbage    = prometheus.NewDesc("disk_reclaimable_bytes", "Disk space of removed replicas that this node has yet to reclaim.", nil, nil)
	diskFree       = prometheus.NewDesc("disk_free_bytes", "Disk space available to this node.", nil, nil)
	diskTotal      = prometheus.NewDesc("disk_total_bytes", "Size of the file system that holds the data directory.", nil, nil)
	diskLow        = prometheus.NewDesc("disk_low_bytes", "Free disk space below which this node warns.", nil, nil)
	diskReserve    = prometheus.NewDesc("disk_reserve_bytes", "Free disk space below which this node rejects new data.", nil, nil)
	partitionKeys  = prometheus.NewDesc("partition_keys", "Number of user keys in a partition. Only the primary reports it.", []string{"partition"}, nil)
	partitionBytes = prometheus.NewDesc("partition_bytes", "Size of the user keys and values in a partition. Only the primary reports it.", []string{"partition"}, nil)
)

// CapacityCollector exports the report that it returns as metrics. Unknown figures have no series.
type CapacityCollector func() Capacity

// Describe implements [prometheus.Collector].
func (CapacityCollector) Describe(to chan<- *prometheus.Desc) {
	all := []*prometheus.Desc{
		nodeInfo, uptime, memory, memoryLimit,
		diskUsed, diskGarbage, diskFree, diskTotal, diskLow, diskReserve,
		partitionKeys, partitionBytes,
	}
	for _, d := range all {
		to <- d
	}
}

// Collect implements [prometheus.Collector].
func (c CapacityCollector) Collect(to chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, value int64, labels ...string) {
		m, err := prometheus.NewConstMetric(d, prometheus.GaugeValue, float64(value), labels...)
		if err == nil { // else a label is not UTF-8
			to <- m
		}
	}
	r := c()
	gauge(nodeInfo, 1, r.Node, r.Zone, r.Resources.Version)
	gauge(uptime, r.Resources.UptimeSeconds)
	gauge(memory, r.Resources.MemoryBytes)
	if limit := r.Resources.MemoryLimitBytes; limit > 0 {
		gauge(memoryLimit, limit)
	}
	if d := r.Resources.Disk; d != nil {
		gauge(diskUsed, d.UsedBytes)
		gauge(diskGarbage, d.ReclaimableBytes)
		gauge(diskFree, d.FreeBytes)
		gauge(diskTotal, d.TotalBytes)
		gauge(diskLow, d.LowBytes)
		gauge(diskReserve, d.ReserveBytes)
	}
	for _, p := range r.Partitions {
		if p.Usage != nil {
			gauge(partitionKeys, p.Usage.Keys, p.Partition)
			gauge(partitionBytes, p.Usage.Bytes, p.Partition)
		}
	}
}
