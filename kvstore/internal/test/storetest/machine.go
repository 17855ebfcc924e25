package storetest

import (
	"net"
	"strconv"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// UseRealMachine gives a new node the real disk and loopback sockets, for measurements outside a
// bubble. Disk and Deafen then have no effect.
func (p *Node) UseRealMachine() {
	p.realMachine = true
	p.LargeValues = true
	p.Dir = p.T.TempDir()
	p.T.Cleanup(p.Kill) // before the directory is removed
}

// boot returns the network, the address and the machine for a new process of the node.
func (p *Node) boot(session uint64) (clusterkit.Network, string, machine.Machine) {
	if p.realMachine {
		return machine.TCP{}, "127.0.0.1:0", machine.Machine{}
	}
	const firstPort = 8000
	p.host = p.Cluster.Network.Attach(p.ID)
	addr := net.JoinHostPort(p.ID, strconv.FormatUint(firstPort+session, 10))
	return p.host, addr, machine.New(p.Disk.Mount(), p.Cluster.clocks)
}

// clocks implements [machine.Clocks] with the time of the bubble.
type clocks struct{ boot time.Time }

func (c clocks) Uptime() time.Duration { return time.Hour + time.Since(c.boot) }

func (c clocks) Read() machine.Reading {
	return machine.Reading{Wall: time.Now(), Uptime: c.Uptime(), Boot: "boot"}
}

// Resumed returns nil, because these machines are never suspended.
func (clocks) Resumed() <-chan struct{} { return nil }
