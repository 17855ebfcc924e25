package kvwire

// The keys of package objects. Those of the calls that wait for their time begin with api.TimerPrefix.
const (
	// ObjectPrefix begins the key of each object. Its type, a slash and its ID follow.
	ObjectPrefix = "object/"
	// ReceiptPrefix begins the keys that show which of the waiting calls have arrived.
	ReceiptPrefix = "object.receipt/"
	// TimerNamePrefix begins the keys that say which of the waiting calls has a name.
	TimerNamePrefix = "object.named/"
	// TimersPausedKey holds back all timers while it exists.
	TimersPausedKey = "object.paused"
)

// UserMetadataPrefix begins the keys of the cluster's metadata that store the users.
const UserMetadataPrefix = "kvstore.user."

// KeyspaceEventsMetadataKey is the key of the cluster's metadata in which CONFIG SET stores notify-keyspace-events.
const KeyspaceEventsMetadataKey = "kvstore/notify-keyspace-events"
