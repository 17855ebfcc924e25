package api

// The keys of package objects.
const (
	// ObjectPrefix begins the key of each object. Its type, a slash and its ID follow.
	ObjectPrefix = "object/"
	// TimerPrefix begins the key of each call that waits for its time.
	TimerPrefix = "object.timer/"
	// ReceiptPrefix begins the keys that show which of these calls have arrived.
	ReceiptPrefix = "object.receipt/"
	// TimerNamePrefix begins the keys that say which of these calls has a name.
	TimerNamePrefix = "object.named/"
	// TimersPausedKey holds back all timers while it exists.
	TimersPausedKey = "object.paused"
)
