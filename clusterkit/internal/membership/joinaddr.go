package membership

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/joining"
)

// resolver is an optional part of the Network of a node; see [net.Resolver].
type resolver interface {
	LookupHost(ctx context.Context, host string) ([]string, error)
}

// joinAddrs returns the addresses in JoinAddr, without this node's own.
func (ms *Membership) joinAddrs() []string {
	self := ms.Configured().IP
	return slices.DeleteFunc(slices.Clone(ms.JoinAddrs), func(addr string) bool { return addr == self })
}

// resolveJoinAddrs waits for DNS, and returns the error for each address in JoinAddr that it does
// not resolve now. A node without a cluster cannot verify its peer, so a remembered address could
// make it join another cluster, or create a second one.
func (ms *Membership) resolveJoinAddrs(ctx context.Context) map[string]error {
	unresolved := map[string]error{}
	var mu sync.Mutex
	var resolving sync.WaitGroup
	for _, addr := range ms.joinAddrs() {
		resolving.Go(func() {
			if err := ms.Dialer.Names.Resolve(ctx, addr); err != nil {
				mu.Lock()
				defer mu.Unlock()
				unresolved[addr] = fmt.Errorf("DNS: %w", err)
			}
		})
	}
	resolving.Wait()
	return unresolved
}

// Candidates returns the addresses to ask now. A name in JoinAddr with several hosts is
// replaced by all of them. A name that cannot be resolved stays, so that dialing it
// returns the reason.
func (ms *Membership) Candidates(ctx context.Context) []string { return ms.candidatesExcept(ctx, nil) }

// candidatesExcept is like candidates, but does not replace the unresolved names.
func (ms *Membership) candidatesExcept(ctx context.Context, unresolved map[string]error) []string {
	ms.Dialer.Names.Prefetch(ms.joinAddrs()...) // so that slow lookups overlap
	var out []string
	self := ms.Configured().IP
	for _, addr := range ms.joinAddrs() {
		hosts := []string{addr}
		if unresolved[addr] == nil {
			hosts = ms.expand(ctx, addr)
		}
		for _, candidate := range hosts {
			if candidate != self && !slices.Contains(out, candidate) {
				out = append(out, candidate)
			}
		}
	}
	return out
}

func (ms *Membership) expand(ctx context.Context, addr string) []string {
	host, port, err := net.SplitHostPort(addr)
	names, ok := ms.Dialer.Network.(resolver)
	if err != nil || !ok || net.ParseIP(host) != nil {
		return []string{addr}
	}
	ctx, cancel := context.WithTimeout(ctx, joining.JoinTimeout)
	defer cancel()
	hosts, err := names.LookupHost(ctx, host)
	if err != nil || !severalHosts(hosts) {
		return []string{addr}
	}
	out := make([]string, len(hosts))
	for i, host := range hosts {
		out[i] = net.JoinHostPort(host, port)
	}
	return out
}

// severalHosts reports whether the addresses belong to several hosts. One IPv4 and one
// IPv6 address belong to the same host, and the dialer chooses between them.
func severalHosts(addrs []string) bool {
	families := make(map[bool]int)
	for _, addr := range addrs {
		families[net.ParseIP(addr).To4() != nil]++
	}
	return families[true] > 1 || families[false] > 1
}
