// Package links finds out how well the nodes reach each other, and what each node should do about it.
//
// A [Monitor] pings the other nodes, or only some in a large cluster. Each ping and each answer carries
// a [Report] of the sender's bad links, so all nodes have about the same [View]. The pure function [Decide] gives each node its
// [Role] in that view, and a node takes only its own. A role makes a node do less, which is safe at
// any time: no guarantee depends on this package.
//
// The pings also carry the reports of package degraded, for which slow links are one reason of several.
//
// Nodes are named by their Raft IDs here, and called servers.
package links

import (
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/degraded"
)

// Role says what a node leaves to others because of its links. The zero value is nothing.
type Role struct {
	// Out is set if the node does without a session, so that the others treat it as down.
	Out bool `json:"out,omitempty"`
	// Avoided is set if writes should not wait for the node.
	Avoided bool `json:"avoided,omitempty"`
	// Follows is set if the node should not be the Raft leader.
	Follows bool `json:"follows,omitempty"`
}

// Report is what a node says about itself and its links.
type Report struct {
	Server string `json:"server"`
	// Role is the one that the node has taken.
	Role Role `json:"role,omitzero"`
	// Unreachable are the servers that the node cannot connect to. In a small cluster, they include those
	// that are down.
	Unreachable []string `json:"unreachable,omitempty"`
	// Unresolved are those of them for whose names DNS fails. It only chooses the advice in warnings.
	Unresolved []string `json:"unresolved,omitempty"`
	// Slow are the links that are much worse than the node's other links.
	Slow []SlowLink `json:"slow,omitempty"`
	// Distant is set if the node is far from the others on purpose.
	Distant bool `json:"distant,omitempty"`
	// Lossy is set if most links of the node lose packets.
	Lossy bool `json:"lossy,omitempty"`
	// Health is the node's part of the search for degraded nodes.
	Health degraded.Report `json:"health,omitzero"`
}

// SlowLink describes a link that delays or loses packets.
type SlowLink struct {
	Server string `json:"server"`
	// RoundTrip is that of the link, and Usual that of the node's other links.
	RoundTrip time.Duration `json:"round_trip_ns"`
	Usual     time.Duration `json:"usual_ns"`
	// Loses is set if the link loses packets. Otherwise its round trip is too long.
	Loses bool `json:"loses,omitempty"`
}

// withMeasurements returns the report with all of health except its verdicts.
func (r Report) withMeasurements(health degraded.Report) Report {
	health.Verdicts = r.Health.Verdicts
	r.Health = health
	return r
}

func (r Report) reaches(server string) bool { return !slices.Contains(r.Unreachable, server) }

// slowLink returns the link to a server, and whether it is slow.
func (r Report) slowLink(server string) (SlowLink, bool) {
	for _, link := range r.Slow {
		if link.Server == server {
			return link, true
		}
	}
	return SlowLink{}, false
}
