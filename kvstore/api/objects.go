package api

// The keys of package objects.
const (
	// ObjectPrefix begins the key of each object. Its type, a slash and its ID follow.
	ObjectPrefix = "object/"
	// TimerPrefix begins the key of each call that waits for its time.
	TimerPrefix = "object.timer/"
	// ReceiptPrefix begins the keys that show which of these calls have arrived.
	ReceiptPrefix = "object.receipt/"
	// TimersPausedKey holds back all timers while it exists.
	TimersPausedKey = "object.paused"
)
