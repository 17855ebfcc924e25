package route

import (
	"cmp"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/txn"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/message"
)

// This file chooses the requests of a pipeline that run as a group, its members.

// fewForwarded is the number of requests for other nodes up to which a group gains nothing. Each of them
// takes one round trip, and a group takes two or three and needs locks.
const fewForwarded = 3

// chooseMembers returns the first requests of a pipeline if they should run as a group, and how many it has
// considered. Otherwise it returns none, and records in the pipeline how to go on.
func (rt *Router) chooseMembers(caller *Caller, p *Pipeline) (members []*command.Request, considered int) {
	candidates := p.backoff.candidates(p.Requests)
	gains := caller.Elsewhere == Forward && rt.gainsAsGroup(candidates)
	if p.Prepare != nil && (gains || p.Grouped) {
		prepared := p.Prepare(caller, candidates)
		// Only the text of a script shows that it reads.
		gains = gains && (len(prepared) < len(candidates) || rt.gainsAsGroup(prepared))
		candidates = prepared
	}
	if !gains && !p.Grouped {
		p.backoff.alone = len(candidates)
		return nil, 0
	}
	members, outgrown := parseMembers(caller, candidates)
	if len(members) == 0 && p.Grouped {
		p.failure = outgrown
		return nil, 0
	}
	if len(members) <= 1 && !p.Grouped { // for example, the first request alone fills a group
		p.backoff.alone = 1
		return nil, 0
	}
	return members, len(candidates)
}

// gainsAsGroup reports whether requests are faster as a group than one by one.
func (rt *Router) gainsAsGroup(requests []message.Request) bool {
	m := rt.cluster.Map()
	if m == nil {
		return false
	}
	forwarded := 0
	for _, request := range requests {
		if rt.leavesNode(m, request) {
			forwarded++
		}
		if forwarded > fewForwarded {
			return true
		}
	}
	return false
}

// leavesNode reports whether a request needs another node: it reads a key of which this node has no replica, or
// it writes and has a key whose primary is another node.
func (rt *Router) leavesNode(m *clusterkit.Map, request message.Request) bool {
	writes, follows := false, false
	for _, args := range request.Commands {
		spec := command.Lookup(args[0])
		if spec == nil || !spec.Takes(len(args)) {
			return false
		}
		writes = writes || spec.Writes() && !request.ProbablyReads
		for key := range spec.KeysOf(args) {
			partition := int(rt.partitionOf(key))
			if !rt.servesReads(m, partition) {
				return true
			}
			follows = follows || m.Partitions[partition].Primary != rt.id
		}
	}
	return writes && follows
}

// parseMembers parses the requests that will form a group, its members. It takes as many from the start
// of requests as fit into a group. An invalid request becomes a member that only returns its
// error. One that exceeds the small limits must run alone, so the members end before it, and outgrown is
// its error. Only then can there be no member.
func parseMembers(caller *Caller, requests []message.Request) (_ []*command.Request, outgrown error) {
	// All members share these two allocations. Most requests have one key.
	parsed := make([]command.Request, len(requests))
	firstKeys := make([][]byte, len(requests))

	members := make([]*command.Request, 0, len(requests))
	keys, bytes := 0, 0
	for i, request := range requests {
		request.Database = cmp.Or(request.Database, caller.Database)
		member := &parsed[i]
		member.Keys = firstKeys[i : i : i+1]
		err := member.Parse(request, caller.Permissions)
		if command.Outgrown(err) && !request.Large {
			return members, err
		}
		if err != nil {
			member = command.Rejected(member.Label, err)
		}
		member.Extends = member.HasScripts

		keys += len(member.Keys)
		bytes += message.RequestBytes(member.Request)
		if i > 0 && (keys > txn.MaxGroupKeys || bytes > txn.MaxGroupBytes) {
			break
		}
		members = append(members, member)
	}
	return members, nil
}
