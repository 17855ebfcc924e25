package joining

import (
	"errors"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

func TestJoinRefusals(t *testing.T) {
	at := func(http, raft string) *topology.Map {
		c := statetest.Register("n1", "s1", 1)
		c.Node.IP, c.Node.RaftAddr = http, raft
		return statetest.Apply(t, statetest.NewMap(16, 3), c)
	}
	hosts, local, names := at("10.0.0.1:80", "10.0.0.1:81"), at("127.0.0.1:80", "127.0.0.1:81"), at("kv-1:80", "kv-1:81")
	tests := []struct {
		name string
		m    *topology.Map
		edit func(*JoinRequest)
		want string
	}{
		{"nothing against it", hosts, func(*JoinRequest) {}, ""},
		{"an older program", hosts, func(r *JoinRequest) { r.Protocol = hosts.Protocol - 1 }, "start the newer program"},
		{"a program that is too new", hosts, func(r *JoinRequest) { r.OldestProtocol, r.Protocol = hosts.Protocol+1, hosts.Protocol+2 }, "a release in between"},
		{"the next program", hosts, func(r *JoinRequest) { r.OldestProtocol, r.Protocol = hosts.Protocol, hosts.Protocol+1 }, ""},
		{"another cluster name", hosts, func(r *JoinRequest) { r.ClusterName = "theirs" }, "Config.ClusterName"},
		{"another partition count", hosts, func(r *JoinRequest) { r.PartitionCount = 5 }, "Config.PartitionCount"},
		{"another hash", hosts, func(r *JoinRequest) { r.Hash = topology.HashCRC16Slots }, "Config.Hash"},
		{"the directory of another cluster", hosts, func(r *JoinRequest) { r.ClusterUUID = "theirs" }, "DataDir belongs to cluster theirs"},
		{"its own directory", hosts, func(r *JoinRequest) { r.ClusterUUID = hosts.ClusterUUID }, ""},
		{"the ID of a live node", hosts, func(r *JoinRequest) { r.NodeID = "n1" }, "NodeID"},
		{"the ID of a dead node", statetest.Lose(hosts, t, "n1"), func(r *JoinRequest) { r.NodeID = "n1" }, ""},
		{"again", hosts, func(r *JoinRequest) { r.NodeID, r.Store = "n1", "s1" }, ""},
		{"loopback among hosts", hosts, func(r *JoinRequest) { r.RaftAddr = "127.0.0.1:81" }, "RaftAddr: 127.0.0.1:81 is a loopback address"},
		{"loopback HTTP among hosts", hosts, func(r *JoinRequest) { r.HTTPAddr = "localhost:80" }, "HTTPAddr: localhost:80 is a loopback address"},
		{"loopback among names", names, func(r *JoinRequest) { r.RaftAddr = "[::1]:81" }, "AdvertiseAddr"},
		{"a name among hosts", hosts, func(r *JoinRequest) { r.RaftAddr = "kv-2:81" }, ""},
		{"a host among loopback", local, func(*JoinRequest) {}, "n1 advertises the loopback address 127.0.0.1:81"},
		{"loopback among loopback", local, func(r *JoinRequest) { r.RaftAddr, r.HTTPAddr = "localhost:82", "127.0.0.1:83" }, ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			req := JoinRequest{Protocol: protocol.Latest, NodeID: "n2", Store: "s2", RaftAddr: "10.0.0.2:81", HTTPAddr: "10.0.0.2:80"}
			tt.edit(&req)
			err := req.Refusal(tt.m)
			definite := errors.Is(err, fault.ErrJoinRefused) || errors.Is(err, fault.ErrNodeIDInUse)
			if definite != (tt.want != "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want a refusal with %q", err, tt.want)
			}
		})
	}
}
