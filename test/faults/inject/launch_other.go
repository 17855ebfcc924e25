//go:build !linux || !(amd64 || arm64)

package inject

import (
	"errors"
	"time"
)

// Launch does nothing, because this system has no injector.
func Launch() error { return nil }

// LacksForFileFaults returns why this machine cannot inject faults.
func LacksForFileFaults() string { return "seccomp notifications need Linux on amd64 or arm64" }

// Delayer does not exist on this system.
type Delayer struct{}

// NewDelayer returns an error.
func NewDelayer() (*Delayer, error) { return nil, errors.New(LacksForFileFaults()) }

// Enter returns nothing.
func (*Delayer) Enter() []string { return nil }

// Set does nothing.
func (*Delayer) Set(time.Duration) (delayed int64) { return 0 }

// Close does nothing.
func (*Delayer) Close() error { return nil }
