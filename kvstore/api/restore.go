package api

// PathMinEpoch takes a PUT with [MinEpoch], and raises all lower epochs of partitions to it. The
// user must be allowed to write all keys.
const PathMinEpoch = "/cluster/min-epoch"

// MinEpoch is the body for [PathMinEpoch].
type MinEpoch struct {
	MinEpoch uint64 `json:"min_epoch"`
}

// LockTokenLSNBits is the share of the log position in the token of a lock. The bits above it are
// the epoch of the lock's partition.
const LockTokenLSNBits = 40

// UserMetadataPrefix begins the keys of the cluster's metadata that store the users.
const UserMetadataPrefix = "kvstore.user."

// KeyspaceEventsMetadataKey is the key of the cluster's metadata in which CONFIG SET stores notify-keyspace-events.
const KeyspaceEventsMetadataKey = "kvstore/notify-keyspace-events"
