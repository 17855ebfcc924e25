package exchange

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

const redisSlots = 16384

// The fields of a line of CLUSTER NODES.
const (
	addrField      = 1
	flagsField     = 2
	firstSlotField = 8
)

var (
	errResharding = errors.New("slots of the Redis Cluster are moving, so keys could be missed: rerun the command when the resharding or failover has ended")
	errOtherNode  = errors.New("the address of a primary leads to another node, so keys would be missed: check the addresses in CLUSTER NODES")
)

// inCluster reports whether the server is a node of a Redis Cluster. Every user may send HELLO, but
// servers before Redis 6 only know INFO.
func (s *redisServer) inCluster(ctx context.Context) (bool, error) {
	hello, err := s.conn.Do(ctx, "hello", 2).Slice()
	if _, refused := errors.AsType[redis.Error](err); !refused {
		return slices.Contains(hello, "cluster"), err
	}
	info, err := s.conn.Info(ctx, "cluster").Result()
	return strings.Contains(info, "cluster_enabled:1"), err
}

// readCluster reads every primary. A scan covers one node only, so a key could escape it by moving.
// The slots must therefore be at rest, and on the same nodes, at every page of every scan.
func (r *Redis) readCluster(ctx context.Context, seed *redisServer) error {
	nodes, err := seed.conn.ClusterNodes(ctx).Result()
	if err != nil {
		return fmt.Errorf("cannot list the nodes of the Redis Cluster: %w", err)
	}
	before, err := parsePrimaries(nodes, r.options.Addr)
	if err != nil {
		return err
	}
	seed.sink.Note(fmt.Sprintf("this is a Redis Cluster; reading all its primaries (%d)", len(before)))
	for _, addr := range slices.Sorted(maps.Keys(before)) {
		options := r.options
		options.Addr = addr
		if host, _, _ := net.SplitHostPort(addr); options.TLSConfig != nil && net.ParseIP(host) == nil {
			options.TLSConfig = options.TLSConfig.Clone()
			options.TLSConfig.ServerName = host
		}
		primary := newRedisServer(options, seed.now, seed.sink)
		primary.noted = seed.noted
		primary.pinSlots(addr, before)
		err := r.readServer(ctx, primary)
		primary.close()
		seed.mustChoose = seed.mustChoose || primary.mustChoose
		if err != nil {
			return fmt.Errorf("primary %s of the Redis Cluster: %w", bulk.Quote(addr), err)
		}
	}
	return nil
}

// pinSlots adds the check that the server is the primary with this address, and knows of no slots
// that are moving or have moved. Only the two nodes of a move know of it before it ends.
func (s *redisServer) pinSlots(addr string, before map[string]string) {
	verify := func(answer *redis.Cmd) error {
		nodes, err := answer.Text()
		if err != nil {
			return err
		}
		current, err := parsePrimaries(nodes, addr)
		switch {
		case err != nil:
			return err
		case !maps.Equal(current, before):
			return errResharding
		case ownSlots(nodes) != before[addr]:
			return errOtherNode
		}
		return nil
	}
	s.checks = append(s.checks, redisCheck{command: []any{"cluster", "nodes"}, verify: verify})
}

// ownSlots returns the slots of the server that gave this answer to CLUSTER NODES.
func ownSlots(nodes string) string {
	for line := range strings.Lines(nodes) {
		fields := strings.Fields(line)
		if len(fields) > firstSlotField && strings.Contains(fields[flagsField], "myself") {
			return strings.Join(fields[firstSlotField:], " ")
		}
	}
	return ""
}

// parsePrimaries returns the slots of each primary by its address, given the answer of the server
// self to CLUSTER NODES.
func parsePrimaries(nodes, self string) (map[string]string, error) {
	primaries, covered := map[string]string{}, 0
	for line := range strings.Lines(nodes) {
		fields := strings.Fields(line)
		if len(fields) <= firstSlotField {
			continue
		}
		for _, slots := range fields[firstSlotField:] {
			from, to, _ := strings.Cut(slots, "-")
			first, errFirst := strconv.Atoi(from)
			last, errLast := strconv.Atoi(cmp.Or(to, from))
			if errFirst != nil || errLast != nil { // like [93->-NODE]
				return nil, errResharding
			}
			covered += last - first + 1
		}
		addr, _, _ := strings.Cut(fields[addrField], "@")
		if colon := strings.LastIndex(addr, ":"); colon > 0 {
			addr = net.JoinHostPort(strings.Trim(addr[:colon], "[]"), addr[colon+1:])
		} else {
			addr = self // a single node does not know its own address
		}
		if _, taken := primaries[addr]; taken {
			return nil, errOtherNode
		}
		primaries[addr] = strings.Join(fields[firstSlotField:], " ")
	}
	if covered != redisSlots {
		return nil, fmt.Errorf("only %d of the %d slots of the Redis Cluster have a primary: repair it, for example with redis-cli --cluster fix", covered, redisSlots)
	}
	return primaries, nil
}
