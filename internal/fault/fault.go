// Package fault declares the errors of clusterkit, and the codes that stand for them on
// the wire. The module's root package documents those that applications see.
package fault

import (
	"errors"
	"fmt"
	"strings"
)

// The errors that the root package exports.
var (
	ErrOptions             = errors.New("invalid option")
	ErrNoCluster           = errors.New("no cluster to join")
	ErrDataDir             = errors.New("data directory cannot be used")
	ErrSecondCluster       = errors.New("a second cluster")
	ErrJoinRefused         = errors.New("join refused")
	ErrNotReady            = errors.New("no current cluster map: this node has not joined yet, cannot reach the leader, or has stopped")
	ErrNotPrimary          = errors.New("this node is not the primary of the partition, and has written nothing")
	ErrUnavailable         = errors.New("the request was not executed")
	ErrRefused             = errors.New("refused")
	ErrNoNode        error = refusal("no such node")
	ErrNoPartition   error = refusal("no such partition")
	ErrDraining            = errors.New("the node is still draining")
	ErrLastReplica         = errors.New("this node stops with the last replica")
	ErrLeft                = errors.New("this node has left the cluster")
	ErrStale               = errors.New("stale proposal")
	ErrUnknown             = errors.New("outcome of the proposal is unknown")
	ErrNoLeader            = errors.New("no leader of the control plane can be reached")
	ErrStopped             = errors.New("clusterkit is stopped")
)

// refusal is a kind of [ErrRefused].
type refusal string

func (r refusal) Error() string { return string(r) }

func (refusal) Is(target error) bool { return target == ErrRefused }

// joinRefusal is a kind of [ErrJoinRefused].
type joinRefusal string

func (r joinRefusal) Error() string { return string(r) }

func (joinRefusal) Is(target error) bool { return target == ErrJoinRefused }

// UnknownWrite is the error of a write that may be on some replicas. It matches [ErrUnknown].
type UnknownWrite struct{ Cause error }

func (e UnknownWrite) Error() string {
	return "the outcome of the write is unknown: " + e.Cause.Error()
}

func (e UnknownWrite) Unwrap() []error { return []error{ErrUnknown, e.Cause} }

// Code is the stable name of an outcome on the wire and in the state machine.
type Code string

const (
	CodeOK          Code = ""
	CodeStale       Code = "stale"
	CodeUnknown     Code = "unknown"
	CodeNoLeader    Code = "no_leader"
	CodeNoCluster   Code = "no_cluster"
	CodeConflict    Code = "node_id_in_use"
	CodeIncarnation Code = "stale_incarnation"
	CodeRefused     Code = "join_refused"
	CodeProtocol    Code = "protocol_version"
	// CodeRefusedChange stands for [ErrRefused].
	CodeRefusedChange Code = "refused"
	CodeBadRequest    Code = "bad_request"
	CodeElsewhere     Code = "another_cluster"
	CodeNoNode        Code = "unknown_node"
	CodeNoPartition   Code = "unknown_partition"
)

// Codes that only an answer of the HTTP API has.
const (
	CodeForbidden Code = "forbidden"
	CodeNotFound  Code = "not_found"
	CodeMethod    Code = "method_not_allowed"
	CodeTooLarge  Code = "too_large"
	CodeTimeout   Code = "request_timeout"
	CodeNotReady  Code = "not_ready"
	CodeStopped   Code = "stopped"
)

// FromCode returns the error that the code stands for.
func FromCode(c Code, message string) error {
	sentinel := map[Code]error{
		CodeStale:         ErrStale,
		CodeUnknown:       ErrUnknown,
		CodeNoLeader:      ErrNoLeader,
		CodeNoCluster:     ErrNotReady,
		CodeConflict:      ErrNodeIDInUse,
		CodeIncarnation:   ErrStaleIncarnation,
		CodeRefused:       ErrJoinRefused,
		CodeProtocol:      ErrProtocol,
		CodeRefusedChange: ErrRefused,
		CodeBadRequest:    ErrBadRequest,
		CodeElsewhere:     ErrAnotherCluster,
		CodeNoNode:        ErrNoNode,
		CodeNoPartition:   ErrNoPartition,
	}[c]
	switch {
	case c == CodeOK:
		return nil
	case sentinel == nil:
		return fmt.Errorf("%w: %s: %s", ErrUnknown, c, message)
	case message == "":
		return sentinel
	default:
		// The message of an error that crossed the wire begins with it.
		return fmt.Errorf("%w: %s", sentinel, strings.TrimPrefix(message, sentinel.Error()+": "))
	}
}

// CodeOf returns the code of an error that has to cross the wire. An error without a code
// of its own becomes [CodeUnknown].
func CodeOf(err error) Code {
	switch {
	case err == nil:
		return CodeOK
	case errors.Is(err, ErrStale):
		return CodeStale
	case errors.Is(err, ErrNoLeader):
		return CodeNoLeader
	case errors.Is(err, ErrNotReady):
		return CodeNoCluster
	case errors.Is(err, ErrNodeIDInUse):
		return CodeConflict
	case errors.Is(err, ErrStaleIncarnation):
		return CodeIncarnation
	case errors.Is(err, ErrProtocol):
		return CodeProtocol
	case errors.Is(err, ErrJoinRefused):
		return CodeRefused
	case errors.Is(err, ErrBadRequest):
		return CodeBadRequest
	case errors.Is(err, ErrAnotherCluster):
		return CodeElsewhere
	case errors.Is(err, ErrNoNode):
		return CodeNoNode
	case errors.Is(err, ErrNoPartition):
		return CodeNoPartition
	case errors.Is(err, ErrRefused):
		return CodeRefusedChange
	default:
		return CodeUnknown
	}
}

// Errors that applications do not see.
var (
	ErrNodeIDInUse      = errors.New("the node ID is in use by another running node")
	ErrStaleIncarnation = errors.New("stale incarnation")
	ErrAnotherCluster   = errors.New("another cluster")
	// ErrProtocol means that this program does not know the protocol version of the
	// cluster; it is an ErrJoinRefused.
	ErrProtocol error = joinRefusal("join refused")
	// ErrBadRequest names a value that can never be used; it is an ErrRefused.
	ErrBadRequest error = refusal("bad request")
)

// DataDir returns an error that matches [ErrDataDir].
func DataDir(format string, args ...any) error {
	return fmt.Errorf("%w: DataDir "+format, append([]any{ErrDataDir}, args...)...)
}

// Option returns an error that matches [ErrOptions] and names the field.
func Option(field, format string, args ...any) error {
	return fmt.Errorf("%w %s: %s", ErrOptions, field, fmt.Sprintf(format, args...))
}
