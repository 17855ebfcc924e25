package db

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/db/appdata"
	"github.com/skshohagmiah/clusterkit/db/follower"
)

// This file compares and repairs the in-sync replicas of an application, for "kvctl partition verify". A
// verification runs on the primary, while the partition accepts writes.

// VerifyPath is the route for operators. It takes the parameter "partition".
const VerifyPath = "/clusterkit/verify"

// callTimeout limits each request to a replica.
const callTimeout = 30 * time.Second

// VerifyReport has the fields of the store's verification, so kvctl prints both in the same way.
type VerifyReport struct {
	Partition string `json:"partition"`
	// OK is true if the replicas were equal before any repair.
	OK       bool               `json:"ok"`
	Replicas []*VerifiedReplica `json:"copies"`
}

// VerifiedReplica is the result for one replica.
type VerifiedReplica struct {
	Node    string       `json:"node"`
	Primary bool         `json:"primary,omitempty"`
	State   ReplicaState `json:"state"`
	// Items and Digest describe the values that were read. During writes, they can vary between equal replicas.
	Items  int    `json:"items"`
	Digest string `json:"digest,omitempty"`
	Detail string `json:"detail,omitempty"`
	// Replaced is true if the node deletes the partition, and copies it again.
	Replaced bool `json:"remade,omitempty"`

	member   topology.Member
	checksum uint64
	// differing counts the wrong keys, and repaired those that are now right. example is the first.
	differing, repaired int
	example             string
	// obstacle says why a key was not repaired.
	obstacle string
	// err is set if the replica has failed, and is no longer compared.
	err error
	// damage is set if the replica cannot be repaired, but can still be read. It stays in the
	// comparison, because it may have the only intact item of another key.
	damage error
}

func (r *VerifiedReplica) failure() error { return cmp.Or(r.err, r.damage) }

// ReplicaState summarizes a [VerifiedReplica].
type ReplicaState string

const (
	stateOK          ReplicaState = "ok"
	stateDiffers     ReplicaState = "differs"
	stateDamaged     ReplicaState = "damaged"
	stateUnreachable ReplicaState = "not reachable"
)

// Verifier runs the verifications of one node.
type Verifier struct {
	host *follower.Host
	// pace waits after a page, so that a verification reads no faster than a copy.
	pace func(ctx context.Context, bytes int)
}

var route = peer.Endpoint[int, VerifyReport]{
	Method:         http.MethodPost,
	Path:           VerifyPath + "/primary",
	Question:       peer.JSON[int](),
	Answer:         peer.JSON[VerifyReport](),
	MaxAnswerBytes: 1 << 20,
	Lane:           peer.Long,
	ReadOnly:       true, // a retry is harmless
}

var errVerifyOnPrimary = errors.New("the primary or the in-sync set has changed")

// NewVerifier adds a verifier to a node that is not started yet.
func NewVerifier(host *follower.Host, pace func(ctx context.Context, bytes int)) *Verifier {
	v := &Verifier{host: host, pace: pace}
	host.Handle(route.Pattern(), route.Serve(v.verifyHere))
	return v
}

// Verify verifies a partition on its primary.
func (v *Verifier) Verify(ctx context.Context, p *topology.Partition) (VerifyReport, error) {
	if p.Primary == v.host.ID {
		return v.verifyHere(ctx, p.Index)
	}
	if p.Primary == "" {
		return VerifyReport{}, fmt.Errorf("%s has no primary: %w", p.ID, peer.ErrDown)
	}
	address, err := v.host.Address(p.Primary)
	if err != nil {
		return VerifyReport{}, fmt.Errorf("the primary %q: %w", p.Primary, err)
	}
	return route.Call(ctx, v.host.Peers, address, p.Index)
}

// verification is one pass over a partition.
type verification struct {
	*Verifier
	partition *topology.Partition
	// replicas begins with the primary.
	replicas []*VerifiedReplica
}

func (v *Verifier) verifyHere(ctx context.Context, partition int) (VerifyReport, error) {
	m := v.host.Map()
	if m == nil || partition < 0 || partition >= len(m.Partitions) {
		return VerifyReport{}, errVerifyOnPrimary
	}
	run := verification{Verifier: v, partition: &m.Partitions[partition]}
	for _, member := range run.partition.InSync {
		r := &VerifiedReplica{Node: member.Node, Primary: member.Node == v.host.ID, member: member}
		if r.Primary {
			run.replicas = slices.Insert(run.replicas, 0, r)
		} else {
			run.replicas = append(run.replicas, r)
		}
	}
	if err := run.compareAll(ctx); err != nil {
		return VerifyReport{}, err
	}
	run.replaceDamaged(ctx)
	return run.report(), nil
}

func (v *verification) compareAll(ctx context.Context) error {
	var compared appdata.Extent
	for {
		var suspects []string
		compared, suspects = v.comparePage(ctx, compared.Next(appdata.BatchBytes))
		for keys := range slices.Chunk(suspects, keysPerRepair) {
			if err := v.repair(ctx, keys); err != nil {
				return err
			}
		}
		if err := cmp.Or(ctx.Err(), v.checkMap()); err != nil || compared.Items == 0 {
			return err
		}
		v.pace(ctx, compared.Bytes)
	}
}

// checkMap returns an error if the verification has to start again.
func (v *verification) checkMap() error {
	current := v.host.Partition(v.partition.Index)
	if !v.host.IsPrimary(v.partition) || !slices.Equal(current.InSync, v.partition.InSync) {
		return errVerifyOnPrimary
	}
	return nil
}

// comparePage returns the keys that differ. A write in flight may be the reason.
func (v *verification) comparePage(ctx context.Context, page appdata.Page) (compared appdata.Extent, suspects []string) {
	listings := map[*VerifiedReplica]follower.Listing{}
	for _, r := range v.working() {
		listing, cancel := context.WithTimeout(ctx, callTimeout)
		listings[r], r.err = v.host.List(listing, v.partition.Index, r.member, page, listings[v.replicas[0]])
		cancel()
		if r.err != nil {
			delete(listings, r)
		}
	}
	compared = follower.Common(slices.Collect(maps.Values(listings))...)
	var lists [][]appdata.Summary
	for r, listing := range listings {
		// Each node drops its tombstones in its own time, so they equal an absent key.
		values := slices.DeleteFunc(slices.Clone(listing.Within(compared)), func(s appdata.Summary) bool { return s.Deleted })
		r.Items += len(values)
		r.checksum += follower.Checksum(values)
		lists = append(lists, values)
	}
	return compared, follower.Differing(lists...)
}

// working returns the replicas that can still be read.
func (v *verification) working() []*VerifiedReplica {
	return slices.DeleteFunc(slices.Clone(v.replicas), func(r *VerifiedReplica) bool { return r.err != nil })
}

func (v *verification) report() VerifyReport {
	report := VerifyReport{Partition: v.partition.ID, OK: true, Replicas: v.replicas}
	for _, r := range v.replicas {
		r.State, r.Detail = r.verdict()
		if r.failure() == nil {
			r.Digest = fmt.Sprintf("%016x", r.checksum)
		}
		if r.State != stateOK {
			report.OK = false
			v.host.Log.Warn("a replica has failed its verification", "replica", r.Node, "partition_id", v.partition.ID, "detail", r.Detail)
		}
	}
	return report
}

func (r *VerifiedReplica) verdict() (state ReplicaState, detail string) {
	switch {
	case appdata.IsError(r.failure()):
		return stateDamaged, appdata.DescribeFailure(r.failure())
	case r.err != nil:
		return stateUnreachable, appdata.DescribeFailure(r.err)
	case r.differing == 0:
		return stateOK, ""
	}
	detail = fmt.Sprintf("repaired %d of %d differing keys, such as %.100q", r.repaired, r.differing, r.example)
	if r.obstacle != "" {
		detail += "; " + r.obstacle
	}
	return stateDiffers, detail
}
