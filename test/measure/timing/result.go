package timing

import (
	"cmp"
	"time"
)

// Totals has the numbers of operations of a [Load].
type Totals struct {
	// Measured is the number of operations that succeeded in the measured time.
	Measured int
	// Acknowledged and Failed also include the warm-up and the last responses.
	Acknowledged, Failed int
	// FirstError is why an operation failed, or nil if none did.
	FirstError error
}

// Add adds the operations of other.
func (c *Totals) Add(other Totals) {
	c.Measured += other.Measured
	c.Acknowledged += other.Acknowledged
	c.Failed += other.Failed
	c.FirstError = cmp.Or(c.FirstError, other.FirstError)
}

// Result is the result of one run of a [Load].
type Result struct {
	Totals
	// Latency covers the requests that succeeded after the warm-up. A pipeline is one request.
	// In an open loop, the latency counts from the time when a request was due.
	Latency Summary
	// Elapsed is the measured time.
	Elapsed time.Duration
	// ServerCPU is the CPU time of [Load].Servers in seconds, and GeneratorCPU that of this process.
	ServerCPU, GeneratorCPU float64
}

// Rate returns the successful operations per second.
func (r Result) Rate() float64 { return float64(r.Measured) / r.Elapsed.Seconds() }

// Per100k converts CPU seconds of the run to those for 100,000 successful operations.
func (r Result) Per100k(seconds float64) float64 { return seconds * 100_000 / float64(r.Measured) }
