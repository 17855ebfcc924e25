package scenarios

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"sync/atomic"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/engine/replication"
	"github.com/skshohagmiah/clusterkit/internal/durablefs"
	"github.com/skshohagmiah/clusterkit/internal/machine"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// ioCounts counts what costs the nodes system calls: frames of the replication, all other writes
// to connections that they have opened, and writes of their logs.
type ioCounts struct{ frames, calls, logWrites atomic.Int64 }

func (c *ioCounts) attach(control *clusterkit.Options, _ *kvstore.Options) {
	control.Logger = slog.New(slog.DiscardHandler)
	m := control.Machine
	control.Machine = machine.New(countedDisk{m.Disk(), c}, m.Clocks()).In(m.World())
	control.Network = countedNetwork{control.Network, c}
}

func (c *ioCounts) reset() {
	c.frames.Store(0)
	c.calls.Store(0)
	c.logWrites.Store(0)
}

func (c *ioCounts) per(n float64) string {
	return fmt.Sprintf("%.2f frames, %.2f log writes, %.2f other calls", float64(c.frames.Load())/n, float64(c.logWrites.Load())/n, float64(c.calls.Load())/n)
}

type countedNetwork struct {
	clusterkit.Network
	counts *ioCounts
}

func (n countedNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &countedConn{Conn: conn, counts: n.counts}, nil
}

type countedConn struct {
	net.Conn
	counts     *ioCounts
	replicates atomic.Bool
}

func (c *countedConn) Write(p []byte) (int, error) {
	if c.replicates.Load() {
		c.counts.frames.Add(1)
	} else {
		c.counts.calls.Add(1)
		c.replicates.Store(bytes.HasPrefix(p, []byte("POST "+replication.Path)))
	}
	return c.Conn.Write(p)
}

type countedDisk struct {
	durablefs.FS
	counts *ioCounts
}

func (d countedDisk) Open(name string, create bool) (durablefs.File, error) {
	file, err := d.FS.Open(name, create)
	if err != nil {
		return nil, err
	}
	return countedFile{file, d.counts}, nil
}

type countedFile struct {
	durablefs.File
	counts *ioCounts
}

func (f countedFile) WriteSync(p []byte, off int64) error {
	f.counts.logWrites.Add(1)
	return f.File.WriteSync(p, off)
}
