package session

import (
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/connect"
)

// Exit codes.
const (
	ExitOK             = 0
	ExitError          = 1
	ExitUsage          = 2
	ExitNotFound       = 3 // also for a condition that failed
	ExitUnavailable    = 4 // also for a timeout; nothing was executed
	ExitUnhealthy      = 5
	ExitAuthentication = 6
	ExitOutcomeUnknown = 7
	ExitUnequal        = 8
	ExitInterrupted    = 130
)

// ExitCodeHelp explains the exit codes in kvctl --help.
const ExitCodeHelp = `Exit codes:
  0  success
  1  error
  2  usage error
  3  key, node or partition not found, or a condition failed
  4  unavailable or timed out; nothing was executed
  5  cluster unhealthy (cluster status, cluster wait)
  6  authentication failed or permission denied
  7  outcome unknown: the write may have been applied, or may be applied later
  8  corrupted keys (backup, export, partition verify), or replicas that differ or
     could not all be compared (partition verify)
130  interrupted`

var (
	// ErrUsage marks a mistake in the command line, and gives [ExitUsage].
	ErrUsage = errors.New("usage")
	// ErrUnhealthy comes from status and cluster wait, and gives [ExitUnhealthy].
	ErrUnhealthy = errors.New("the cluster is unhealthy")
	// ErrUnequal comes from partition verify, and gives [ExitUnequal].
	ErrUnequal = errors.New("its replicas differ, or could not all be compared")
)

// Usage marks err as a usage error. It returns nil if err is nil.
func Usage(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrUsage, err)
}

// Denied reports whether the token is missing or wrong, or its user lacks a right.
func Denied(err error) bool { return connect.Unauthenticated(err) || errors.Is(err, api.ErrForbidden) }

// ExitCode returns the exit code for the error of a command. Signals cancel ctx.
func ExitCode(ctx context.Context, err error) int {
	switch {
	case err == nil:
		return ExitOK
	case errors.Is(err, ErrUsage), errors.Is(err, api.ErrBadRequest):
		return ExitUsage
	case ctx.Err() != nil, errors.Is(err, ErrSignal):
		return ExitInterrupted
	case errors.Is(err, api.ErrOutcomeUnknown):
		return ExitOutcomeUnknown
	case errors.Is(err, api.ErrNotFound), errors.Is(err, api.ErrConditionFailed):
		return ExitNotFound
	case Denied(err):
		return ExitAuthentication
	case errors.Is(err, ErrUnhealthy):
		return ExitUnhealthy
	case errors.Is(err, api.ErrUnavailable):
		return ExitUnavailable
	case errors.Is(err, ErrUnequal), errors.Is(err, bulk.ErrDamagedKeys), errors.Is(err, bulk.ErrPartial):
		return ExitUnequal
	default:
		return ExitError
	}
}

// ErrSignal is returned when a signal to kvctl has ended the job of kvctl lock.
var ErrSignal = errors.New("the job was stopped by a signal")

// ExitStatus is the exit code of a command that kvctl has run.
type ExitStatus int

func (e ExitStatus) Error() string {
	return fmt.Sprintf("the command exited with code %d", int(e))
}

// StoppedWaiting is the error of a command that stops waiting for work which continues in the cluster.
// The nodes have responded, so the user needs no advice on how to reach them.
type StoppedWaiting struct{ Err error }

func (s StoppedWaiting) Error() string { return s.Err.Error() }

func (s StoppedWaiting) Unwrap() error { return s.Err }

// OrInterrupted replaces an error that only follows from a signal.
func OrInterrupted(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}
