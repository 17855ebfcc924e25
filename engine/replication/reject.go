package replication

import (
	"errors"
	"fmt"
)

// ErrFrame is wrapped by every error about an invalid frame. The bytes were
// damaged, or the peer has a bug or uses another version.
var ErrFrame = errors.New("replication: bad frame")

// Reason is the reason why a frame or connection is refused. It is used as a metric
// label, so only the values below are allowed.
type Reason string

// The reasons for refusing a frame or connection.
const (
	BadLength      Reason = "length"
	BadChecksum    Reason = "checksum"
	UnknownVersion Reason = "version"
	// Malformed is for frames with a valid checksum and invalid content.
	Malformed Reason = "malformed"
	// BadPartition is for a partition that the cluster does not have.
	BadPartition Reason = "partition"
	// BadEpoch is for an epoch that is impossibly high, or for entries whose epochs
	// decrease.
	BadEpoch Reason = "epoch"
	// Oversized is for messages that are too large to be written to the log as a
	// whole.
	Oversized Reason = "oversized"
	// BadEntry is for an entry whose data this node cannot decode.
	BadEntry Reason = "entry"
	// Handshake is for a connection that was refused before the first frame.
	Handshake Reason = "handshake"
)

// Reasons lists all reasons.
var Reasons = []Reason{BadLength, BadChecksum, UnknownVersion, Malformed, BadPartition, BadEpoch, Oversized, BadEntry, Handshake}

// FrameError is the error for a refused frame. It wraps [ErrFrame]. The receiver
// closes the connection of the frame.
type FrameError struct {
	Reason Reason
	detail string
}

// Reject returns a FrameError. The format describes the problem.
func Reject(reason Reason, format string, args ...any) *FrameError {
	return &FrameError{reason, fmt.Sprintf(format, args...)}
}

func (e *FrameError) Error() string {
	return fmt.Sprintf("%v (%s): %s", ErrFrame, e.Reason, e.detail)
}

func (e *FrameError) Unwrap() error { return ErrFrame }
