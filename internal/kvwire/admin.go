package kvwire

// PathUsers is the path of the users. A user has the path PathUsers + name.
const PathUsers = "/v1/users/"

// PathClients responds to DELETE by closing the client connections that match an api.ClientFilter, on all nodes. It
// returns api.ClosedClients, and needs api.RoleAdmin. api.Busy lists the most expensive clients.
const PathClients = "/v1/clients"

// The query parameters for the fields of an api.ClientFilter.
const (
	QueryAddress = "address"
	QueryUser    = "user"
	QueryName    = "name"
)

// MaxClientNameBytes is how much of a client's name an api.Sender shows.
const MaxClientNameBytes = 64

// Paths of the migrations of one node.
const (
	// PathMigrations answers GET with api.Migrations: the copies that this node
	// receives and sends, or the node in [QueryNode].
	PathMigrations = "/v1/migrations"
	// PathProgress answers GET with api.Progress, which is about the whole cluster.
	PathProgress = PathMigrations + "/progress"
	// PathThrottle accepts PUT with an api.Throttle, which applies to all nodes of the
	// cluster. DELETE removes it, and each node uses its own settings again.
	PathThrottle = PathMigrations + "/throttle"
)

// QueryNode is the ID of the node that [PathMigrations] reports on. Any node forwards the request.
const QueryNode = "node"

// PathPartitions is followed by the ID of a partition and api.Verify. POST compares
// the copies of the partition and returns an api.Verification. Any node accepts it.
const PathPartitions = "/v1/partitions/"

// AcceptDataLoss follows [PathPartitions] and the ID of a partition. POST gives up the corrupt data that
// no replica can repair. It is idempotent, and needs api.RoleAdmin.
const AcceptDataLoss = "/accept-data-loss"

// The routes for replicas with writes that the cluster has lost. Any node can serve them.
const (
	// PathQuarantine responds to GET with an api.Quarantine. The path of one replica continues with a slash, its
	// ID, and one of the following suffixes. These two routes are for administrators.
	PathQuarantine = "/v1/quarantine"
	// QuarantineItems responds to GET with an api.QuarantinePage. It accepts [QueryCursor] and [QueryChanged].
	QuarantineItems = "/items"
	// QuarantineDismiss deletes the replica after a POST. It is idempotent.
	QuarantineDismiss = "/dismiss"
)

// QueryChanged limits an api.QuarantinePage to the keys that the lost writes have changed.
const QueryChanged = "changed"

// Loss says how likely it is that clients got acknowledgements for the writes that only a quarantined replica has.
type Loss string

const (
	// LossCertain means that the writes were committed.
	LossCertain Loss = "certain"
	// LossPossible means that the node cannot tell, or that an operator has accepted data loss in the partition.
	LossPossible Loss = "possible"
	// LossUnlikely means that the writes were in flight during a crash, unless other disks were restored.
	// The node usually keeps only these writes.
	LossUnlikely Loss = "unlikely"
)
