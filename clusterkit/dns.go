package clusterkit

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/base/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/base/tcp"
)

// cacheNames puts a DNS cache in front of the machine's network. A [Options.Network] of the
// application resolves names itself, so ck.names then stays nil.
func (ck *ClusterKit) cacheNames() {
	ck.network = ck.opts.Network
	if network, isDefault := ck.network.(tcp.Network); isDefault {
		ck.names = dnscache.Open(network, ck.opts.DataDir, ck.log)
		ck.network = ck.names
	}
}

// keepNames resolves the names that this node may need later, and saves them for its next start.
func (ck *ClusterKit) keepNames() {
	if ck.names == nil {
		return
	}
	defer ck.names.Close()
	var saving sync.WaitGroup
	defer saving.Wait()
	saving.Go(func() { ck.names.KeepSaved(ck.ctx, ck.opts.DataDir) })
	for m := range ck.watch.Watch(ck.ctx) {
		ck.names.Prefetch(ck.opts.RaftAddr, ck.opts.HTTPAddr)
		for _, n := range m.Nodes {
			if n.Alive {
				ck.names.Prefetch(n.IP)
			}
		}
	}
}

// resolveJoinAddrs waits for DNS, and returns the error for each address in JoinAddr that it does
// not resolve now. A node without a cluster cannot verify its peer, so a remembered address could
// make it join another cluster, or create a second one.
func (ck *ClusterKit) resolveJoinAddrs(ctx context.Context) map[string]error {
	unresolved := map[string]error{}
	var mu sync.Mutex
	var resolving sync.WaitGroup
	for _, addr := range ck.joinAddrs() {
		resolving.Go(func() {
			if err := ck.names.Resolve(ctx, addr); err != nil {
				mu.Lock()
				defer mu.Unlock()
				unresolved[addr] = fmt.Errorf("DNS: %w", err)
			}
		})
	}
	resolving.Wait()
	return unresolved
}

// isUnresolved reports whether DNS fails for a name of a server.
func (ck *ClusterKit) isUnresolved(server string) bool {
	ports := ck.portsOf(server, "")
	return ck.names.IsFailing(ports.Raft) || ck.names.IsFailing(ports.HTTP)
}

// dnsWarnings reports the other nodes whose names DNS resolves slowly or not at all. It omits nodes
// that are down, because Compose and Kubernetes remove the name of a stopped container.
func (ck *ClusterKit) dnsWarnings() []string {
	m := ck.Map()
	if m == nil {
		return nil
	}
	var affected []string
	var example error
	for _, n := range m.Nodes {
		if problem := ck.names.Problem(n.RaftAddr); problem != nil && n.Alive && n.ID != ck.opts.NodeID {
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
