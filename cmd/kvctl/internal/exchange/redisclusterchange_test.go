package exchange

import (
	"errors"
	"net"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// The keys of these tests are in one slot, which belongs to the first primary.
const (
	movingPrefix = "{b}"
	movingSlot   = 3300
)

// startRedisCluster returns two primaries, and a replica of the first one.
func startRedisCluster(t *testing.T) (first, second, replica *redisProcess) {
	t.Helper()
	var nodes []*redisProcess
	for epoch := 1; epoch <= 3; epoch++ {
		_, bus, _ := net.SplitHostPort(freeport.Addr(t))
		node := startRedisProcess(t, "--cluster-enabled", "yes", "--cluster-port", bus)
		node.do("cluster", "set-config-epoch", epoch)
		host, port, _ := net.SplitHostPort(node.addr)
		for _, other := range nodes {
			other.do("cluster", "meet", host, port, bus)
		}
		nodes = append(nodes, node)
	}
	first, second, replica = nodes[0], nodes[1], nodes[2]
	first.do("cluster", "addslotsrange", 0, redisSlots/2-1)
	second.do("cluster", "addslotsrange", redisSlots/2, redisSlots-1)
	for _, node := range nodes {
		node.await("cluster_state:ok", "cluster", "info")
	}
	first.fill(movingPrefix)
	replica.do("cluster", "replicate", first.nodeID())
	replica.await("master_link_status:up", "info")
	for _, node := range nodes {
		node.await("slave "+first.nodeID(), "cluster", "nodes")
	}
	return first, second, replica
}

func (p *redisProcess) nodeID() string { return p.do("cluster", "myid") }

// moveKeys begins to move the slot, and moves all its keys.
func moveKeys(from, to *redisProcess) {
	to.do("cluster", "setslot", movingSlot, "importing", from.nodeID())
	from.do("cluster", "setslot", movingSlot, "migrating", to.nodeID())
	host, port, _ := net.SplitHostPort(to.addr)
	command := []any{"migrate", host, port, "", 0, 60_000, "keys"}
	for _, key := range from.ClusterGetKeysInSlot(from.t.Context(), movingSlot, severalPages).Val() {
		command = append(command, key)
	}
	from.do(command...)
}

func finishMove(from, to *redisProcess) {
	to.do("cluster", "setslot", movingSlot, "node", to.nodeID())
	from.do("cluster", "setslot", movingSlot, "node", to.nodeID())
}

func TestRedisClusterImportFailsWhenASlotMoves(t *testing.T) {
	need.Time(t)
	t.Parallel()
	first, second, _ := startRedisCluster(t)
	keys, err := importRedis(t, second.addr, nil)
	if err != nil || keys != severalPages {
		t.Fatalf("at rest: %d keys, %v", keys, err)
	}
	wantRedisFailure(t, second.addr, errResharding.Error(), func() { moveKeys(first, second) })
	finishMove(first, second)
	wantRedisFailure(t, second.addr, errResharding.Error(), func() {
		moveKeys(second, first)
		finishMove(second, first)
	})
}

func TestRedisClusterImportFailsAtAFailover(t *testing.T) {
	need.Time(t)
	t.Parallel()
	first, second, replica := startRedisCluster(t)
	wantRedisFailure(t, second.addr, errResharding.Error(), func() {
		replica.do("cluster", "failover", "takeover")
		first.await("role:slave", "info")
	})
}

func TestRedisClusterImportFailsWhenAnAddressLeadsToAnotherNode(t *testing.T) {
	need.Time(t)
	t.Parallel()
	first, second, _ := startRedisCluster(t)
	proxy := startRedisProxy(t, second.addr)
	_, port, _ := net.SplitHostPort(proxy.addr)
	first.do("config", "set", "cluster-announce-port", port)
	first.await(proxy.addr, "cluster", "nodes")
	second.await(proxy.addr, "cluster", "nodes")
	keys, err := importRedis(t, second.addr, nil)
	if !errors.Is(err, errOtherNode) {
		t.Errorf("%d keys and the error %v", keys, err)
	}
}

func TestRedisClusterImportRefusesAPrimaryWithoutAnAddress(t *testing.T) {
	t.Parallel()
	const nodes = "a :0@0 master,fail,noaddr - 0 0 2 disconnected 0-99\n" +
		"b 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 100-16383\n"
	primaries, err := parsePrimaries(nodes, "127.0.0.1:7000")
	if !errors.Is(err, errOtherNode) {
		t.Errorf("%v, %v", primaries, err)
	}
}
