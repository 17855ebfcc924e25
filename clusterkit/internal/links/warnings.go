package links

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
)

const staysOut = " is running, but is excluded from the cluster until the network recovers"

// Warnings describes the bad links between running nodes, and the nodes that still stand aside after
// theirs have recovered. All links of one node make one warning. kvctl recognizes the first four words.
func (s *State) Warnings() (warnings []string) {
	v := &s.view
	cuts, slow := v.cuts(), v.slowLinks()
	v.eachEnd(cuts, func(server string, others servers) {
		warnings = append(warnings, v.describeCuts(server, others))
	})
	v.eachEnd(slow, func(server string, others servers) {
		warnings = append(warnings, v.describeSlow(server, others))
	})
	for _, server := range v.running() {
		if v.Reports[server].Role.Avoided && len(cuts[server])+len(slow[server]) == 0 {
			warnings = append(warnings, fmt.Sprintf("the network of %s has recovered, but the node has not resumed its roles yet. It will do so once the network has been stable for five seconds, or for up to five minutes after repeated faults", raftnode.NodeIDOf(server)))
		}
	}
	return warnings
}

// eachEnd passes each bad link to describe once, with the end that has stood aside or has the most.
func (v *View) eachEnd(bad badLinks, describe func(server string, others servers)) {
	g := newGraph(v.running(), bad)
	for {
		end, found := g.worst()
		if !found {
			return
		}
		otherEnds := g.members(g.links[end])
		if len(otherEnds) == 1 && v.Reports[g.names[otherEnds[0]]].Role.Avoided {
			end, otherEnds = otherEnds[0], []int{end}
		}
		var others servers
		for _, other := range slices.Sorted(slices.Values(otherEnds)) {
			others = append(others, g.names[other])
		}
		describe(g.names[end], others)
		g.remove(end)
	}
}

func (v *View) describeCuts(server string, others servers) string {
	name, report := raftnode.NodeIDOf(server), v.Reports[server]
	outward := others.only(func(other string) bool { return !report.reaches(other) })
	inward := others.only(func(other string) bool { return !v.Reports[other].reaches(server) })
	var links []string
	if both := outward.only(inward.has); len(both) > 0 {
		links = append(links, "between "+name+" and "+list(both))
	}
	if from := outward.without(inward...); len(from) > 0 {
		links = append(links, "from "+name+" to "+list(from))
	}
	if to := inward.without(outward...); len(to) > 0 {
		links = append(links, "from "+list(to)+" to "+name)
	}
	effect := "Some requests fail during this network partition"
	if report.Role.Out || !v.hasSession(server) {
		effect = name + staysOut
	}
	return fmt.Sprintf("the network is cut %s. %s: %s", strings.Join(links, ", and "), effect, v.fixForCuts(server, others))
}

// fixForCuts names DNS if one end of a broken link cannot resolve the other.
func (v *View) fixForCuts(server string, others servers) string {
	for _, other := range others {
		for _, ends := range [][2]string{{server, other}, {other, server}} {
			if from, to := ends[0], ends[1]; slices.Contains(v.Reports[from].Unresolved, to) {
				return fmt.Sprintf("check DNS, because %s cannot resolve the name of %s", raftnode.NodeIDOf(from), raftnode.NodeIDOf(to))
			}
		}
	}
	return "check routes and firewalls for the Raft and HTTP ports"
}

func (v *View) describeSlow(server string, others servers) string {
	name := raftnode.NodeIDOf(server)
	link, seenByOther := v.Reports[others[0]].slowLink(server)
	if !seenByOther {
		link, _ = v.Reports[server].slowLink(others[0])
	}
	cause := fmt.Sprintf("round-trip time is %v, compared with %v on other links", link.RoundTrip.Round(time.Millisecond), link.Usual.Round(10*time.Microsecond))
	if link.Loses {
		cause = "packet loss detected"
	}
	effect := "Write latency is increased"
	switch role := v.Reports[server].Role; {
	case role.Out:
		effect = name + staysOut
	case role.Avoided:
		effect = name + " hands over its roles to other nodes where possible"
	}
	return fmt.Sprintf("the network is slow between %s and %s: %s. %s: check the network, or drain %s", name, list(others), cause, effect, name)
}

// list names the nodes of a few servers, and counts the rest.
func list(all servers) string {
	const named = 4
	ids := nodeIDs(all)
	if len(ids) > named {
		return fmt.Sprintf("%s and %d more", strings.Join(ids[:named-1], ", "), len(ids)-named+1)
	}
	return strings.Join(ids, ", ")
}
