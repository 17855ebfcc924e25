package kvwire

// Headers of the HTTP API. PUT, POST and DELETE also support "If-Match", with a
// quoted version or *, and "If-None-Match: *". Responses also carry the quoted
// version as "ETag".
const (
	// HeaderAPIVersion names the API version of a request and its response. Nodes know only api.Version.
	HeaderAPIVersion = "Clusterkit-Api-Version"
	// HeaderVersion is the version of the value as "epoch.lsn", in responses to GET
	// and PUT.
	HeaderVersion = "Clusterkit-Version"
	// HeaderTTL is the remaining time to live in milliseconds, in responses to GET.
	// A value without it does not expire. In requests, it is a deprecated form of
	// [QueryTTL].
	HeaderTTL = "Clusterkit-TTL"
	// HeaderClient and HeaderSeq are the api.RequestID of a PUT, POST or DELETE. They
	// make it safe to retry the request.
	HeaderClient = "Clusterkit-Client"
	HeaderSeq    = "Clusterkit-Seq"
	// HeaderNoForward makes a node that is not the primary answer 421 with
	// api.CodeNotPrimary instead of forwarding the request. Nodes set it on requests
	// that they forward, so that no request is forwarded twice.
	HeaderNoForward = "Clusterkit-No-Forward"
	// HeaderTimeout is the time in milliseconds that the client will wait for the
	// response. The server gives up early enough to report what happened.
	HeaderTimeout = "Clusterkit-Timeout"
	// HeaderLarge says what the node does if the request turns out to be a large one, which may take a
	// minute: [LargeAllow] or [LargeAsk]. The default is LargeAllow.
	HeaderLarge = "Clusterkit-Large"
)

// The values of [HeaderLarge].
const (
	// LargeAllow lets the node execute the request.
	LargeAllow = "allow"
	// LargeAsk makes the node refuse it with api.CodeTooLarge, and with ReasonLarge as the detail "reason". The
	// client can then repeat it with LargeAllow, and with a longer timeout.
	LargeAsk    = "ask"
	ReasonLarge = "large_request"
)

const (
	// HeaderCluster names the UUID of the cluster for which a request is meant, or [AnyCluster]. A node
	// of another cluster rejects the request with api.CodeConflict and api.ReasonOtherCluster. In both
	// cases, the same header of the response names the node's cluster.
	HeaderCluster = "Clusterkit-Cluster-Uuid"
	// AnyCluster is the value of [HeaderCluster] that only asks for the node's cluster.
	AnyCluster = "*"
)
