package migration

import (
	"fmt"
	"math"
)

// Settings limits the load that copies may cause on a node. The rate does not adapt to
// the latency of requests: lowering it while they are slow does not measurably improve their p99.
type Settings struct {
	// BytesPerSecond is the maximum rate at which a node receives copies, and
	// separately the maximum rate at which it sends them. 0 means unlimited.
	BytesPerSecond int64
	// Copies is the maximum number of partitions that a node receives at the same
	// time, and separately the maximum number of snapshots that it sends.
	Copies int
}

const (
	// DefaultBytesPerSecond moves a node with 10 GB in about five minutes. It
	// takes about a third of a gigabit network.
	DefaultBytesPerSecond = 32 << 20
	// DefaultCopies is 2 so that one copy transfers data while another one starts
	// or ends.
	DefaultCopies = 2

	// MinBytesPerSecond is the lowest limit that can be set.
	MinBytesPerSecond = 64 << 10
	maxBytesPerSecond = 1 << 40
	maxCopies         = 64

	minChunkBytes = 64 << 10
	maxChunkBytes = 1 << 20
)

// Defaults returns the settings of a node without any configuration.
func Defaults() Settings {
	return Settings{BytesPerSecond: DefaultBytesPerSecond, Copies: DefaultCopies}
}

// Check returns an error that names the first setting that cannot be used, as
// the HTTP API calls it.
func (s Settings) Check() error {
	if b := s.BytesPerSecond; b != 0 && (b < MinBytesPerSecond || b > maxBytesPerSecond) {
		return fmt.Errorf("bytes_per_second is %d: use %d to %d, or 0 for no limit", b, MinBytesPerSecond, int64(maxBytesPerSecond))
	}
	if c := s.Copies; c < 1 || c > maxCopies {
		return fmt.Errorf("copies is %d: use 1 to %d", c, maxCopies)
	}
	return nil
}

// Burst returns how many bytes may be sent at once at a rate in bytes per second.
// It is small, so that the rate is exceeded by at most half a per cent in any ten
// seconds, and so that a new rate takes effect at once.
func Burst(rate float64) int {
	const most = 64 << 10
	return int(min(max(rate/20, 1), most))
}

// ChunkBytes returns the size of the chunks in which a snapshot is requested. It
// is small for low rates, because an interrupted chunk is requested again.
func ChunkBytes(rate float64) int {
	if math.IsInf(rate, 1) {
		return maxChunkBytes
	}
	return int(min(max(rate/2, minChunkBytes), maxChunkBytes))
}
