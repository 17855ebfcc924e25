package topology

const (
	// EpochMargin is how far a restored or recovered cluster begins above the highest epoch that
	// it knows of the old one. Its fencing tokens are then higher than all old ones, unless a
	// partition has changed its primary that often since.
	EpochMargin = 1000
	// MaxRaisedEpoch is the highest epoch that an operator can ask for. Epochs never fall, and
	// applications pack them into tokens, so a typing error must not use them up.
	MaxRaisedEpoch = 1 << 22
)
