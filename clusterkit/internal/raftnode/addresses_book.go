package raftnode

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// This file tracks at which address each Raft server can be reached now, also after
// all of them have moved.

// AddressBook returns the current addresses of the Raft servers. It uses the newest
// source: an announcement since the last registration of the server, the map, the
// addresses from this node's last run, or Raft's own configuration, which keeps the
// address that a server joined with. Its methods may be called concurrently.
type AddressBook struct {
	State *state.Machine
	// Self is this node's own address.
	Self string
	// Raft is nil until Raft runs.
	Raft atomic.Pointer[raft.Raft]
	// Remembered contains the addresses from the last run, by Raft ID.
	Remembered map[string]string

	mu sync.Mutex
	// announced contains the newest announcement of each server.
	announced map[string]Announcement
}

// Announcement is the address of a server, with a number that tells which of two is
// newer.
type Announcement struct {
	// Server is the Raft ID.
	Server string `json:"server"`
	// Incarnation is the highest one that the node may have registered with, and Starts
	// counts the starts of its data directory. Together they order the announcements of
	// a server. Starts is 0 for addresses from the map.
	Incarnation uint64 `json:"incarnation"`
	Starts      uint64 `json:"starts,omitempty"`
	RaftAddr    string `json:"raft_addr"`
}

// IsUsable reports whether the announcement has a valid server ID and address.
func (a Announcement) IsUsable() bool {
	node, dir, _ := strings.Cut(a.Server, "/")
	host, port, err := net.SplitHostPort(a.RaftAddr)
	return NodeIDPattern.MatchString(node) && dir != "" && len(a.Server)+len(a.RaftAddr) < 256 &&
		err == nil && host != "" && port != "" && !IsWildcard(host)
}

func (a Announcement) isNewerThan(b Announcement) bool {
	return cmp.Or(cmp.Compare(a.Incarnation, b.Incarnation), cmp.Compare(a.Starts, b.Starts)) > 0
}

// Record stores an announcement, unless a newer one of the server is known.
func (b *AddressBook) Record(a Announcement) {
	n, inMap := b.mapped(a.Server)
	b.mu.Lock()
	defer b.mu.Unlock()
	if before, known := b.announced[a.Server]; known && !a.isNewerThan(before) || !known && len(b.announced) >= MaxServers {
		return
	}
	if !a.IsUsable() || IsErased(a.RaftAddr) || a.Server == b.ownID() || inMap && n.isNewerThan(a) {
		return
	}
	if b.announced == nil {
		b.announced = make(map[string]Announcement)
	}
	b.announced[a.Server] = a
}

// Forget deletes an announced address at which the peer could not be reached, so that a
// wrong announcement does not hide the address in the map. The peer repeats a correct
// one.
func (b *AddressBook) Forget(peer string) {
	id, addr := SplitPeerAddr(peer)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.announced[id].RaftAddr == addr {
		delete(b.announced, id)
	}
}

// Known returns the newest known address of each other server.
func (b *AddressBook) Known() []Announcement {
	newest := make(map[string]Announcement)
	b.mu.Lock()
	maps.Copy(newest, b.announced)
	b.mu.Unlock()
	if m := b.State.Map(); m != nil {
		for i := range m.Nodes {
			inMap := addressOf(&m.Nodes[i])
			if announced, ok := newest[inMap.Server]; inMap.Server != b.ownID() && (!ok || inMap.isNewerThan(announced)) {
				newest[inMap.Server] = inMap
			}
		}
	}
	return slices.Collect(maps.Values(newest))
}

// ServerAddr returns the address of a server. Raft calls it before it connects.
func (b *AddressBook) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if b.ownID() == string(id) {
		return raft.ServerAddress(b.Self), nil
	}
	b.mu.Lock()
	newest, known := b.announced[string(id)]
	b.mu.Unlock()
	if n, ok := b.mapped(string(id)); ok && !IsErased(n.RaftAddr) && (!known || n.isNewerThan(newest)) {
		newest, known = n, true
	}
	if known {
		return raft.ServerAddress(PeerAddr(newest.Server, newest.RaftAddr)), nil
	}
	if addr, ok := b.Remembered[string(id)]; ok {
		return raft.ServerAddress(PeerAddr(string(id), addr)), nil
	}
	for _, server := range b.Servers() {
		if server.ID == id {
			return server.Address, nil
		}
	}
	return "", fmt.Errorf("unknown Raft server %s", id)
}

// Servers returns Raft's configuration, or nil before Raft runs.
func (b *AddressBook) Servers() []raft.Server {
	if r := b.Raft.Load(); r != nil {
		return r.GetConfiguration().Configuration().Servers
	}
	return nil
}

// Voters returns the servers that vote.
func (b *AddressBook) Voters() []raft.ServerID {
	var ids []raft.ServerID
	for _, s := range b.Servers() {
		if s.Suffrage == raft.Voter {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// Votes reports whether the server is a voter.
func (b *AddressBook) Votes(id raft.ServerID) bool {
	return slices.Contains(b.Voters(), id)
}

func (b *AddressBook) ownID() string {
	id, _ := SplitPeerAddr(b.Self)
	return id
}

// mapped returns the address of the server in the map.
func (b *AddressBook) mapped(id string) (Announcement, bool) {
	m := b.State.Map()
	if m == nil {
		return Announcement{}, false
	}
	i := slices.IndexFunc(m.Nodes, func(n topology.Node) bool { return n.RaftID == id })
	if i < 0 {
		return Announcement{}, false
	}
	return addressOf(&m.Nodes[i]), true
}

func addressOf(n *topology.Node) Announcement {
	if IsErased(n.RaftAddr) {
		// Every announcement is newer, also that of a directory that was copied earlier.
		return Announcement{Server: n.RaftID, RaftAddr: n.RaftAddr}
	}
	return Announcement{Server: n.RaftID, Incarnation: n.Incarnation, RaftAddr: n.RaftAddr}
}
