package protocol

// StoreHeader is in each response of clusterkit's HTTP API. It tells tools whether the port also
// serves the key-value store.
const StoreHeader = "Clusterkit-Store"

// The values of [StoreHeader].
const (
	// WithStore is set by the store, before it passes a request to clusterkit.
	WithStore = "kvstore"
	// NoStore means that all other paths belong to an application, so tools must not use them.
	NoStore = "none"
)

// DBHeader is in those responses if the node serves the routes with which kvctl uses a DB.
const DBHeader = "Clusterkit-Db"

// ForwardedHeader marks the request of a client that ClusterKit.Forward has passed on. It arrives with
// the certificate of a node, and must not get that node's permissions.
const ForwardedHeader = "Clusterkit-Forwarded"
