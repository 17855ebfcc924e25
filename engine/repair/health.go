package repair

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/engine/internal/copies"
	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Health says how far the data of a replica can be trusted. Lower is better. Nodes exchange the numbers.
type Health int

const (
	// Intact data have no known corruption.
	Intact Health = iota
	// LostValues means that the last repair has found no intact copy of some values. All other data
	// and the digest are right.
	LostValues
	// Corrupt data are being repaired in place.
	Corrupt
	// Discarded data can only be replaced as a whole.
	Discarded
)

// Repairable reports whether the data need a repair in place.
func (h Health) Repairable() bool { return h == LostValues || h == Corrupt }

// HasValidDigest reports whether the data can be compared with those of other replicas.
func (h Health) HasValidDigest() bool { return h == Intact || h == LostValues }

// Health returns the health of this node's data of a partition.
func (m *Manager) Health(id uint32) Health {
	if m.opts.Storage.Damaged(id) == nil {
		return Intact
	}
	return m.opts.Storage.Health(id)
}

const (
	// healthTimeout limits a request that does not verify the data.
	healthTimeout = time.Second
	// reportLifetime is how long a node remembers the health of another node's replica.
	reportLifetime = 2 * time.Second
)

var healthCall = peer.Endpoint[healthRequest, healthResponse]{
	Method:      http.MethodPost,
	Path:        Path + "health",
	Question:    peer.JSON[healthRequest](),
	Answer:      peer.JSON[healthResponse](),
	ContentType: "application/json",
	Lane:        peer.Long,
	ReadOnly:    true,
}

// healthRequest reports the health of the caller's replica, and asks for that of the receiver's.
type healthRequest struct {
	Partition uint32 `json:"partition"`
	Node      string `json:"node"`
	Health    Health `json:"health"`
	// Verify makes a receiver without known corruption read all its data first.
	Verify bool `json:"verify,omitempty"`
}

type healthResponse struct {
	Health Health `json:"health"`
	// Searched is set if the receiver's last repair has asked the caller for all lost values.
	Searched bool `json:"searched,omitempty"`
	// Serving is the epoch in which the receiver serves as the primary, or 0.
	Serving uint64 `json:"serving,omitempty"`
	// Version is that of the partition in the map of a serving receiver.
	Version uint64 `json:"version,omitempty"`
}

type replicaID struct {
	partition uint32
	node      string
}

// report is the health of a corrupt replica on another node.
type report struct {
	health  Health
	expires time.Time
}

func (m *Manager) serveHealth(ctx context.Context, request healthRequest) (healthResponse, error) {
	id := request.Partition
	if request.Health.Repairable() {
		m.mu.Lock()
		m.reports[replicaID{id, request.Node}] = report{health: request.Health, expires: time.Now().Add(reportLifetime)}
		m.mu.Unlock()
	}
	if request.Verify && m.Health(id) == Intact {
		_, err := m.opts.Storage.Verify(ctx, id)
		if errors.Is(err, copies.ErrCorrupt) {
			return healthResponse{Health: Corrupt}, nil
		}
		if err != nil && !errors.Is(err, copies.ErrNotFound) {
			return healthResponse{}, err
		}
	}
	response := healthResponse{Health: m.Health(id), Serving: m.opts.Serving(id)}
	if response.Serving != 0 {
		response.Version = m.opts.Map().Partitions[id].Version
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	response.Searched = slices.Contains(m.searched[id], request.Node)
	return response, nil
}

// MayLead reports whether another node's replica is at least as healthy as this node's.
func (m *Manager) MayLead(id uint32, node string) bool {
	m.mu.Lock()
	last, reported := m.reports[replicaID{id, node}]
	m.mu.Unlock()
	return !reported || time.Now().After(last.expires) || last.health <= m.Health(id)
}

// avoidLeading keeps the primary role on a healthier replica, if there is one, until the context ends.
func (m *Manager) avoidLeading(ctx context.Context, id uint32) {
	for ctx.Err() == nil {
		for _, other := range m.askPeers(ctx, id, false) {
			if other.Health < m.Health(id) {
				m.opts.HandOver(id, other.member)
				break
			}
		}
		_ = sleep.For(ctx, pollInterval) // the loop checks the context
	}
}

// hasIntactPeer reports whether another in-sync replica can read all its data.
func (m *Manager) hasIntactPeer(ctx context.Context, id uint32) bool {
	return slices.ContainsFunc(m.askPeers(ctx, id, true), func(p peerHealth) bool { return p.Health == Intact })
}

type peerHealth struct {
	member clusterkit.Member
	healthResponse
}

// askPeers returns the health of the other in-sync replicas that respond.
func (m *Manager) askPeers(ctx context.Context, id uint32, verify bool) (peers []peerHealth) {
	cluster := m.opts.Map()
	request := healthRequest{Partition: id, Node: m.opts.Self, Health: m.Health(id), Verify: verify}
	for _, member := range cluster.Partitions[id].InSync {
		if member.Node == m.opts.Self || !cluster.Present(member) {
			continue
		}
		response, err := m.askPeer(ctx, member, cluster.Node(member.Node).IP, request)
		if err != nil {
			continue
		}
		peers = append(peers, peerHealth{member: member, healthResponse: response})
		if response.Health == Intact {
			request.Verify = false // one verified replica is enough
		}
	}
	return peers
}

func (m *Manager) askPeer(ctx context.Context, member clusterkit.Member, address string, request healthRequest) (healthResponse, error) {
	ctx, cancel := m.whileAlive(ctx, member.Node)
	defer cancel()
	if !request.Verify {
		ctx, cancel = context.WithTimeout(ctx, healthTimeout)
		defer cancel()
	}
	return healthCall.Call(ctx, m.opts.Client, address, request)
}
