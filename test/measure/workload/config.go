// Package workload puts a store under load, measures and reports its performance, and detects
// whether it loses, invents or damages data.
//
// A load runs in a closed or an open loop. In a closed loop, each client waits
// for an answer before it sends its next operation. An open loop sends
// operations at a fixed rate. Its latencies count from the time when an
// operation was due. So they include the delay of all operations that could not
// be sent while the store stalled. To leave this delay out is known as
// coordinated omission.
//
// Each value contains the number of the write that it is from. Every read is
// checked against the writes that were acknowledged or had begun before it, for
// any number of writers per key. At the end, every key is read back. jobs.go has a second kind of load,
// on job queues.
package workload

import (
	"errors"
	"fmt"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Config describes a load. [Defaults] returns the default values.
type Config struct {
	// Mix determines the kinds of operations and their shares.
	Mix Mix
	// Distribution determines which keys are used. "" is the distribution of the
	// mix.
	Distribution Distribution
	// Keys is the number of keys that are written before the load begins.
	Keys int
	// ValueSize is the size of the values.
	ValueSize Size
	// StallLimit is the longest outage that the caller tolerates, or 0. The result lists longer ones
	// even if they are too short to be notable.
	StallLimit time.Duration
	// Clients is the maximum number of operations in flight.
	Clients int
	// Rate is the number of operations to start per second, regardless of the
	// earlier ones. With 0, each client starts an operation when its last one has
	// ended.
	Rate float64
	// Ramp is the time in which the rate, or the number of clients, grows from
	// zero. Warmup follows the ramp. Neither is part of the measurement.
	Ramp, Warmup time.Duration
	// Duration is how long the load is measured.
	Duration time.Duration
	// FillTimeout limits the time for writing all keys before the load.
	// VerifyTimeout limits the time for reading them back after it.
	FillTimeout, VerifyTimeout time.Duration
	// Seed makes the sequence of operations, keys and sizes repeatable.
	Seed uint64
	// Progress, if set, is called about once per second from one goroutine. A slow
	// call delays only the next call.
	Progress func(Progress)
	// RunID is part of every key name. The default is a [NewRunID].
	RunID string
	// Written, if set, receives the keys that the run may have written. It is called before the run
	// returns, also after an error or an interruption.
	Written func(KeyRange)

	// pause is the [timing.Loop].Sleep of tests on virtual time.
	pause func(time.Duration)
}

const (
	maxClients = 100_000
	maxKeys    = 100_000_000
	maxRate    = 1e9
)

// Defaults returns the default load.
func Defaults() Config {
	return Config{
		Mix:           Even,
		Keys:          1000,
		ValueSize:     Fixed(256),
		Clients:       16,
		Duration:      10 * time.Second,
		FillTimeout:   time.Minute,
		VerifyTimeout: time.Minute,
		Seed:          1,
	}
}

// Validate returns an error that names each invalid field.
func (c Config) Validate() error {
	var errs []error
	reject := func(bad bool, format string, args ...any) {
		if bad {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	errs = append(errs, c.Mix.validate(), c.Distribution.validate())
	reject(c.Clients < 1 || c.Clients > maxClients, "clients is %d: use 1 to %d", c.Clients, maxClients)
	reject(c.Keys < 1 || c.Keys > maxKeys, "keys is %d: use 1 to %d", c.Keys, maxKeys)
	for _, s := range c.ValueSize.parts {
		reject(s.min < MinValueSize || s.max > api.MaxLargeValueBytes || s.max < s.min,
			"value size is %v: give %d to %d bytes", c.ValueSize, MinValueSize, api.MaxLargeValueBytes)
	}
	reject(len(c.ValueSize.parts) == 0, "value size is missing")
	reject(!(c.Rate >= 0 && c.Rate <= maxRate), "rate is %v: use up to %v operations per second, or 0 for a closed loop", c.Rate, maxRate)
	reject(c.Ramp < 0, "ramp is %v: use 0 or more", c.Ramp)
	reject(c.Warmup < 0, "warmup is %v: use 0 or more", c.Warmup)
	reject(c.Duration <= 0, "duration is %v: use more than 0", c.Duration)
	reject(c.FillTimeout <= 0, "fill timeout is %v: use more than 0", c.FillTimeout)
	reject(c.VerifyTimeout <= 0, "verify timeout is %v: use more than 0", c.VerifyTimeout)
	return errors.Join(errs...)
}

// distribution returns the distribution of the keys.
func (c Config) distribution() Distribution {
	if c.Distribution == "" {
		return c.Mix.Distribution
	}
	return c.Distribution
}

// Describe returns a one-line description of the load.
func (c Config) Describe() string {
	loop := fmt.Sprintf("%d clients in a closed loop", c.Clients)
	if c.Rate > 0 {
		loop = fmt.Sprintf("%.0f operations/s from up to %d clients", c.Rate, c.Clients)
	}
	return fmt.Sprintf("%s (%s), %d keys, %s, values of %v bytes, %s", c.Mix.Name, c.Mix.Describe(), c.Keys, c.distribution(), c.ValueSize, loop)
}
