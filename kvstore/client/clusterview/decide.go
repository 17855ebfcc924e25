package clusterview

import (
	"fmt"
	"net"
	"slices"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// knowledge is what a view has concluded from reports. Its methods do no I/O.
type knowledge struct {
	endpoints []string

	// uuid names the followed cluster, and members are the addresses in this version of its map.
	uuid    string
	version uint64
	members []string
	// hasAgreed is set once a check has found no conflict.
	hasAgreed bool

	// nodeAddrs has each address that a member has ever advertised, in [canonical] form. An endpoint
	// that is not among them may be a proxy.
	nodeAddrs map[string]bool
	// neighbors has the UUIDs of other clusters that were seen while the followed one was running.
	neighbors map[string]bool
	// former has the UUIDs of the clusters that the view has left.
	former map[string]bool
	// last has the reports of the last check, by address.
	last map[string]report
}

func newKnowledge(endpoints []string) knowledge {
	return knowledge{endpoints: endpoints, nodeAddrs: map[string]bool{}, neighbors: map[string]bool{}, former: map[string]bool{}}
}

// decision is the result of a check.
type decision struct {
	// uuid is the cluster to follow.
	uuid string
	// conflict is set if requests must not use any cluster for now.
	conflict error
}

// decide chooses the cluster. The endpoints have the authority: if they agree on another cluster, the
// view follows them, and if they disagree, it stops all requests.
func (k *knowledge) decide(reports []report) decision {
	ofEndpoints := filter(reports, k.isOfEndpoint)
	named := filter(ofEndpoints, func(r report) bool { return r.uuid != "" && !k.isReusedAddress(r, reports) })
	if len(named) == 0 {
		return decision{uuid: k.uuid, conflict: k.tokenConflict(reports)}
	}

	first := named[0]
	stay := decision{uuid: k.uuid}
	if k.uuid == "" {
		stay.uuid = first.uuid
	}
	for _, r := range named {
		if r.uuid != first.uuid {
			stay.conflict = k.errMixed("%s belongs to cluster %s, and %s to cluster %s", first.addr, first.uuid, r.addr, r.uuid)
			return stay
		}
	}
	// One wrong endpoint must not take the client along just because the right ones are down.
	isUnrelated := k.isNeighbor(first.uuid, reports) || k.hasUnknownMembers(first)
	if isUnrelated && !hasMajority(first.uuid, k.endpoints, reports) {
		stay.conflict = k.errMixed("%s belongs to cluster %s, and the client has used cluster %s", first.addr, first.uuid, k.uuid)
		return stay
	}
	return decision{uuid: first.uuid}
}

func (k *knowledge) isOfEndpoint(r report) bool { return slices.Contains(k.endpoints, r.addr) }

func (k *knowledge) isOfFollowed(r report) bool { return r.uuid != "" && r.uuid == k.uuid }

func (k *knowledge) isOfNodeAddress(r report) bool {
	return k.nodeAddrs[canonical(r.addr)] || k.nodeAddrs[canonical(r.resolved)]
}

// isNeighbor reports whether another cluster runs, or has run, at the same time as the followed one.
func (k *knowledge) isNeighbor(uuid string, reports []report) bool {
	return uuid != k.uuid && (k.neighbors[uuid] || slices.ContainsFunc(reports, k.isOfFollowed))
}

// hasUnknownMembers reports whether another cluster at the address of one of our nodes also has nodes
// elsewhere. A cluster that was recovered from some of our nodes has none.
func (k *knowledge) hasUnknownMembers(r report) bool {
	isUnknown := func(addr string) bool { return addr != "" && !k.nodeAddrs[canonical(addr)] }
	return r.uuid != k.uuid && k.isOfNodeAddress(r) && slices.ContainsFunc(r.members, isUnknown)
}

// isReusedAddress reports whether a neighbor has merely got the address of one of our nodes, for example
// after a decommission. A cluster that has the addresses of most members has replaced ours instead.
func (k *knowledge) isReusedAddress(r report, reports []report) bool {
	if !k.hasAgreed {
		return false // the endpoints were mixed from the start
	}
	if k.former[r.uuid] && r.hasLeader {
		return false // the cluster that the view has left works again, so the switch may have been a mistake
	}
	return k.isOfNodeAddress(r) && k.isNeighbor(r.uuid, reports) && !hasMajority(r.uuid, k.members, reports)
}

// tokenConflict returns an error if all endpoints are proxies that now lead to a cluster with another
// token. Such a cluster cannot tell its UUID, and the client must not bypass it through the old members.
func (k *knowledge) tokenConflict(reports []report) error {
	rejected := filter(reports, func(r report) bool {
		return k.isOfEndpoint(r) && !k.isOfNodeAddress(r) && identity.IsMismatch(r.err)
	})
	if len(rejected) < len(k.endpoints) || !slices.ContainsFunc(reports, k.isOfFollowed) {
		return nil
	}
	return fmt.Errorf("%s no longer leads to cluster %s: %w", rejected[0].addr, k.uuid, rejected[0].err)
}

// errMixed returns the error for endpoints of different clusters. On a new client it is final. A running
// client retries, because an operator may be reloading one proxy after the other.
func (k *knowledge) errMixed(format string, args ...any) error {
	code := api.CodeConflict
	if k.hasAgreed {
		code = api.CodeUnavailable
	}
	return otherCluster(code, "the endpoints lead to different clusters: %s: use only endpoints of one cluster", fmt.Sprintf(format, args...))
}

// apply records a decision, and the reports on which it is based.
func (k *knowledge) apply(d decision, reports []report) {
	if d.uuid != k.uuid {
		k.former[k.uuid] = true
		k.uuid = d.uuid
		k.version = 0
		k.members = nil
		clear(k.neighbors)
	}
	if d.uuid != "" && d.conflict == nil {
		k.hasAgreed = true
	}
	k.last = map[string]report{}
	for _, r := range reports {
		k.last[r.addr] = r
		k.learn(r)
		if r.uuid != "" && k.isNeighbor(r.uuid, reports) {
			k.neighbors[r.uuid] = true
		}
	}
}

// learn takes the members from a report, unless they are outdated. A node that knows a leader is
// believed even with a lower version, because restored volumes take a cluster back in time.
func (k *knowledge) learn(r report) {
	isCurrent := r.version > k.version || r.hasLeader
	if !k.isOfFollowed(r) || !isCurrent {
		return
	}
	k.version = r.version
	k.members = nil
	for _, addr := range r.members {
		if _, _, err := net.SplitHostPort(addr); err == nil { // a fork erases the addresses
			k.members = append(k.members, addr)
			k.nodeAddrs[canonical(addr)] = true
		}
	}
}

// serves reports whether an address leads to a member. A removed node may still run, and name the cluster.
func (k *knowledge) serves(r report) bool {
	isMember := slices.ContainsFunc(k.members, func(addr string) bool {
		return canonical(addr) == canonical(r.addr) || canonical(addr) == canonical(r.resolved)
	})
	return k.isOfFollowed(r) && (isMember || !k.isOfNodeAddress(r))
}

// addresses returns where requests should go after a check: to the endpoints if one of them serves, and
// else to the members that have responded. So a client behind a proxy never waits for unreachable members.
func (k *knowledge) addresses(reports []report) []string {
	serving := filter(reports, k.serves)
	if len(serving) == 0 {
		return k.endpoints
	}
	if slices.ContainsFunc(serving, k.isOfEndpoint) {
		return filter(k.endpoints, func(addr string) bool {
			maybeRestarting := k.last[addr].uuid == ""
			return maybeRestarting || slices.Contains(addrsOf(serving), addr)
		})
	}
	return addrsOf(serving)
}

// hasMajority reports whether more than half of the addresses have named a cluster.
func hasMajority(uuid string, addrs []string, reports []report) bool {
	votes := filter(reports, func(r report) bool { return r.uuid == uuid && slices.Contains(addrs, r.addr) })
	return 2*len(addrsOf(votes)) > len(addrs)
}

func addrsOf(reports []report) []string {
	var addrs []string
	for _, r := range reports {
		addrs = append(addrs, r.addr)
	}
	return distinct(addrs)
}

// canonical gives the usual names of the loopback interface one spelling.
func canonical(addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	if host == "localhost" || host == "::1" {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(item T) bool { return !keep(item) })
}
