// Package diagnostic has what a node reports on itself: its version, its settings and its goroutines. It
// also names these reports for kvctl debug bundle.
package diagnostic

// Path, followed by a [Report], is the route for that report.
const Path = "/clusterkit/debug/"

// QueryNode names the node whose report the client wants. The receiving node forwards the request, so
// the client need not reach the advertised addresses.
const QueryNode = "node"

// Report names one report of a node. Each is a separate request, so a node that deadlocks while it
// collects its metrics still returns its goroutines.
type Report string

// The reports.
const (
	// Ping has only the ID of the node, and takes no lock.
	Ping       Report = "ping"
	Health     Report = "health"
	Raft       Report = "raft"
	Metrics    Report = "metrics"
	Map        Report = "map"
	Config     Report = "settings"
	Goroutines Report = "goroutines"
)
