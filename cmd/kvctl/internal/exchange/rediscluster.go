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

var errResharding = errors.New("slots of the Redis Cluster are moving, so keys could be missed: repeat the command when the resharding or failover has ended")

// inCluster reports whether the server is a node of a Redis Cluster. Every user may send HELLO, but
// servers before Redis 6 only know INFO.
func (s redisServer) inCluster(ctx context.Context) (bool, error) {
	hello, err := s.Do(ctx, "hello", 2).Slice()
	if _, refused := errors.AsType[redis.Error](err); !refused {
		return slices.Contains(hello, "cluster"), err
	}
	info, err := s.Info(ctx, "cluster").Result()
	return strings.Contains(info, "cluster_enabled:1"), err
}

// readCluster reads every primary. A scan covers one node only, so a key could escape it by moving.
// The slots must therefore be at rest, and on the same nodes, before and after.
func (r *Redis) readCluster(ctx context.Context, seed redisServer) error {
	before, err := seed.primaries(ctx)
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
		primary := redisServer{redis.NewClient(&options), seed.now, seed.sink}
		err := r.readServer(ctx, primary)
		if err == nil {
			err = primary.checkSlots(ctx, before)
		}
		if err := cmp.Or(err, primary.Close()); err != nil {
			return fmt.Errorf("primary %s of the Redis Cluster: %w", bulk.Quote(addr), err)
		}
	}
	return nil
}

// checkSlots returns an error if the server knows of slots that are moving or have moved. Only the
// two nodes of a move know of it before it ends.
func (s redisServer) checkSlots(ctx context.Context, before map[string]string) error {
	now, err := s.primaries(ctx)
	if err == nil && !maps.Equal(now, before) {
		return errResharding
	}
	return err
}

func (s redisServer) primaries(ctx context.Context) (map[string]string, error) {
	nodes, err := s.ClusterNodes(ctx).Result()
	if err != nil {
		return nil, fmt.Errorf("cannot list the nodes of the Redis Cluster: %w", err)
	}
	return parsePrimaries(nodes, s.Options().Addr)
}

// parsePrimaries returns the slots of each primary by its address, given the answer of the server
// self to CLUSTER NODES.
func parsePrimaries(nodes, self string) (map[string]string, error) {
	const addrField, firstSlotField = 1, 8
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
		primaries[addr] = strings.Join(fields[firstSlotField:], " ")
	}
	if covered != redisSlots {
		return nil, fmt.Errorf("only %d of the %d slots of the Redis Cluster have a primary: repair it, for example with redis-cli --cluster fix", covered, redisSlots)
	}
	return primaries, nil
}
