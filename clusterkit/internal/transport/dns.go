package transport

import (
	"fmt"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// cacheNames puts a DNS cache in front of the machine's network. A network of the
// application resolves names itself, so Names then stays nil.
func (d *Dialer) cacheNames() {
	if network, isDefault := d.Network.(machine.TCP); isDefault {
		d.Names = dnscache.Open(network, d.DataDir, d.Log)
		d.Network = d.Names
	}
}

// KeepNames resolves the names that this node may need later, and saves them for its next start.
func (d *Dialer) KeepNames(listenAddrs ...string) {
	if d.Names == nil {
		return
	}
	defer d.Names.Close()
	var saving sync.WaitGroup
	defer saving.Wait()
	saving.Go(func() { d.Names.KeepSaved(d.Life.Running(), d.DataDir) })
	for m := range d.Watch(d.Life.Running()) {
		d.Names.Prefetch(listenAddrs...)
		for _, n := range m.Nodes {
			if n.Alive {
				d.Names.Prefetch(n.IP)
			}
		}
	}
}

// Warnings reports the other nodes whose names DNS resolves slowly or not at all. It omits nodes
// that are down, because Compose and Kubernetes remove the name of a stopped container.
func (d *Dialer) Warnings() []string {
	m := d.Map()
	if m == nil {
		return nil
	}
	var affected []string
	var example error
	for _, n := range m.Nodes {
		if problem := d.Names.Problem(n.RaftAddr); problem != nil && n.Alive && n.ID != d.ID {
			affected = append(affected, n.ID)
			example = problem
		}
	}
	if len(affected) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("DNS lookups for %s fail or are slow (%v). This node uses the last known addresses, "+
		"and cannot reach a new or moved node until DNS answers: check the name servers", strings.Join(affected, ", "), example)}
}
