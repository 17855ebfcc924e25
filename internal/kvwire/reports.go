package kvwire

import "time"

// PathPartitionStates answers GET with api.PartitionStates. Any node can answer: it
// collects the states from the primaries.
const PathPartitionStates = "/v1/partitions"

// PathSurvey answers GET with api.Survey. It is a route of clusterkit, and replaces
// [PathPartitionStates] where an application imports clusterkit alone.
const PathSurvey = "/health/detailed?survey"

// PathBusy answers GET with api.Busy. Any node can answer: it asks all others. [QueryLimit] is the
// number of keys and clients, from 1 to api.MaxBusyKeys.
const PathBusy = "/v1/busy"

const (
	// DefaultBusyKeys is the number of keys in an api.Busy if the request has no limit.
	DefaultBusyKeys = 10
	// MaxBusyKeyBytes is how much of a key an api.BusyKey shows.
	MaxBusyKeyBytes = 256
)

// PathSlow responds to GET with api.SlowRequests. Any node can respond: it asks all others, or only the one in
// [QueryNode]. [QueryLimit] is the length of each list, from 1 to [MaxSlowRequests].
const PathSlow = "/v1/slow"

const (
	// DefaultSlowRequests is the length of each list in api.SlowRequests if the request has no limit.
	DefaultSlowRequests = 128
	// MaxSlowRequests is the highest limit.
	MaxSlowRequests = 1000
	// MaxSlowKeyBytes is how much of a key an api.SlowRequest shows.
	MaxSlowKeyBytes = 128
)

// FormatSeconds returns a duration with at most three digits, such as "349ms" or "1.25s".
func FormatSeconds(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	unit := time.Nanosecond
	for d/unit >= 1000 {
		unit *= 10
	}
	return d.Round(unit).String()
}

// PathHistory answers GET with api.History: what this node has seen in the last hour.
const PathHistory = "/v1/history"

// QueryCluster is "true" to get the requests to all nodes from [PathHistory].
const QueryCluster = "cluster"

// PathClusterHistory is [PathHistory] for all nodes.
const PathClusterHistory = PathHistory + "?" + QueryCluster + "=true"

// QueryByNode is "true" to get api.History.Nodes too. It needs [QueryCluster].
const QueryByNode = "by_node"
