//go:build !race

package scenarios

import (
	"bytes"
	"context"
	"net"
	"runtime"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/internal/varint"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// cost is the work of all nodes for some requests.
type cost struct {
	allocations int64
	// A replication frame is one write to a connection, with one or more messages.
	messages, frames int64
	// Each WAL write includes an fsync. walBytes excludes the padding to a full sector.
	walWrites, walBytes int64
}

func (c cost) exceeds(limit cost) bool { return c.min(limit) != c }

// min returns the lower value of each count.
func (c cost) min(other cost) cost {
	return cost{
		allocations: min(c.allocations, other.allocations),
		messages:    min(c.messages, other.messages),
		frames:      min(c.frames, other.frames),
		walWrites:   min(c.walWrites, other.walWrites),
		walBytes:    min(c.walBytes, other.walBytes),
	}
}

// costMeter extends [ioCounts] with the contents of the frames and WAL writes.
type costMeter struct {
	io                 ioCounts
	messages, walBytes atomic.Int64
}

func (m *costMeter) attach(control *clusterkit.Options, store *kvstore.Options) {
	m.io.attach(control, store)
	host := control.Machine
	control.Machine = machine.New(meteredDisk{host.Disk(), m}, host.Clocks()).In(host.World())
	control.Network = meteredNetwork{control.Network, m}
}

// lowest returns the lowest counts of many calls of f. Heartbeats and growing buffers can only add to
// a count, so they do not affect the result.
func (m *costMeter) lowest(f func()) cost {
	lowest := m.measure(f)
	for range 100 {
		lowest = lowest.min(m.measure(f))
	}
	return lowest
}

func (m *costMeter) measure(f func()) cost {
	m.io.reset()
	m.messages.Store(0)
	m.walBytes.Store(0)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	f()
	runtime.ReadMemStats(&after)
	return cost{
		allocations: int64(after.Mallocs - before.Mallocs),
		messages:    m.messages.Load(),
		frames:      m.io.frames.Load(),
		walWrites:   m.io.logWrites.Load(),
		walBytes:    m.walBytes.Load(),
	}
}

type meteredNetwork struct {
	clusterkit.Network
	meter *costMeter
}

func (n meteredNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return meteredConn{conn.(*countedConn), n.meter}, nil
}

type meteredConn struct {
	*countedConn
	meter *costMeter
}

func (c meteredConn) Write(p []byte) (int, error) {
	if c.replicates.Load() {
		c.meter.messages.Add(countMessages(p))
	}
	return c.countedConn.Write(p)
}

// countMessages returns the number of messages in a frame. Package replication describes the format.
func countMessages(frame []byte) (messages int64) {
	const (
		headerBytes          = 9
		numbersBeforeEntries = 13
	)
	r := varint.Reader{Rest: frame[headerBytes:]}
	for len(r.Rest) > 0 && !r.Failed {
		for range numbersBeforeEntries {
			r.Number()
		}
		entries := r.Number()
		for range entries {
			r.Number() // the epoch
			length := r.Number()
			r.Rest = r.Rest[length:]
		}
		messages++
	}
	return messages
}

type meteredDisk struct {
	durablefs.FS
	meter *costMeter
}

func (d meteredDisk) Open(name string, create bool) (durablefs.File, error) {
	file, err := d.FS.Open(name, create)
	if err != nil {
		return nil, err
	}
	return meteredFile{file, d.meter}, nil
}

type meteredFile struct {
	durablefs.File
	meter *costMeter
}

func (f meteredFile) WriteSync(p []byte, off int64) error {
	unpadded := bytes.TrimRight(p, "\x00")
	f.meter.walBytes.Add(int64(len(unpadded)))
	return f.File.WriteSync(p, off)
}
