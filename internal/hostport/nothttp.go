package hostport

import (
	"errors"
	"strings"
)

// ErrNotHTTP is returned when an address that must serve HTTP responds in another protocol.
var ErrNotHTTP = errors.New("the port does not speak HTTP: use the node's HTTP port, not its Raft or Redis port")

// ExplainNotHTTP returns [ErrNotHTTP] if err says that a response was not HTTP, and otherwise err.
func ExplainNotHTTP(err error) error {
	// Package net/http has no type for this error.
	if err != nil && strings.Contains(err.Error(), "malformed HTTP") {
		return ErrNotHTTP
	}
	return err
}
