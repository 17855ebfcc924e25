package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/cli/connect"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Exit codes.
const (
	exitOK             = 0
	exitError          = 1
	exitUsage          = 2
	exitNotFound       = 3 // also for a condition that failed
	exitUnavailable    = 4 // also for a timeout; nothing was executed
	exitUnhealthy      = 5
	exitAuthentication = 6
	exitOutcomeUnknown = 7
	exitUnequal        = 8
	exitInterrupted    = 130
)

const exitCodeHelp = `Exit codes:
  0  success
  1  error
  2  wrong usage
  3  the key, node or partition does not exist, or a condition failed
  4  unavailable or timed out, and nothing was executed
  5  the cluster is unhealthy (cluster status, cluster wait)
  6  not authenticated, or not allowed
  7  outcome unknown: the write may have been executed, or may still be executed
  8  keys are damaged (backup, export, partition verify), or copies of a partition differ or
     could not all be compared (partition verify)
130  interrupted`

var (
	errUsage     = errors.New("usage")
	errUnhealthy = errors.New("the cluster is unhealthy")
	errUnequal   = errors.New("its copies differ, or could not all be compared")
)

// usage marks err as a usage error. It returns nil if err is nil.
func usage(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errUsage, err)
}

// denied reports whether the token is missing or wrong, or its user lacks a right.
func denied(err error) bool { return connect.Unauthenticated(err) || errors.Is(err, api.ErrForbidden) }

// exitCode returns the exit code for the error of a command. Signals cancel ctx.
func exitCode(ctx context.Context, err error) int {
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, errUsage), errors.Is(err, api.ErrBadRequest):
		return exitUsage
	case ctx.Err() != nil, errors.Is(err, errSignal):
		return exitInterrupted
	case errors.Is(err, api.ErrOutcomeUnknown):
		return exitOutcomeUnknown
	case errors.Is(err, api.ErrNotFound), errors.Is(err, api.ErrConditionFailed):
		return exitNotFound
	case denied(err):
		return exitAuthentication
	case errors.Is(err, errUnhealthy):
		return exitUnhealthy
	case errors.Is(err, api.ErrUnavailable):
		return exitUnavailable
	case errors.Is(err, errUnequal), errors.Is(err, bulk.ErrDamagedKeys):
		return exitUnequal
	default:
		return exitError
	}
}
