package api

import "time"

// History has the requests and events of the last hour. It is lost when the node restarts.
type History struct {
	Node string `json:"node"`
	// Samples are at equal intervals, the oldest first.
	Samples []Sample `json:"samples"`
	Events  []Event  `json:"events"`
	// EventsSince is when the record of events begins. Earlier ones are unknown. It is zero if no node says.
	EventsSince time.Time `json:"events_since,omitzero"`
	// Cluster is set if the samples cover all nodes. Missing are the nodes that did not answer.
	// The samples lack some or all of the requests to them.
	Cluster bool     `json:"cluster,omitempty"`
	Missing []string `json:"missing,omitempty"`
	// Nodes has the samples of each node, by its ID, if the request asks for them. A node has
	// no sample for an interval in which it was down.
	Nodes map[string][]Sample `json:"nodes,omitempty"`
}

// Sample describes the requests that ended in one interval. Each counts on the node that the
// client has sent it to.
type Sample struct {
	// Time is the end of the interval.
	Time     time.Time `json:"time"`
	Seconds  float64   `json:"seconds"`
	Requests uint64    `json:"requests"`
	Errors   uint64    `json:"errors"`
	// P50 and P99 are latencies in seconds, rounded up to the next bucket of the histogram.
	P50 float64 `json:"p50"`
	P99 float64 `json:"p99"`
}

// Event is a change in the cluster.
type Event struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`
}
