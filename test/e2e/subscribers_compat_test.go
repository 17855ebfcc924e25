//go:build compat

package e2e

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
)

// A node may close a subscriber that might have missed a message, and a busy machine gives it reasons.
// So these checks try again after an error. A subscriber that stays connected and lacks a message ends the test.

const newsChannel = "news"

// keepSubscribers returns subscribers on the nodes, which are to last while another node restarts.
func (m *mixedCluster) keepSubscribers(nodes []int) (lasting *subscribers) {
	m.t.Helper()
	await.NoError(m.t, "the subscriptions", func() (err error) {
		lasting, err = m.subscribe(nodes)
		return err
	})
	return lasting
}

// TestCompatMessagesCrossReleases publishes in every way on every node, with one, two and three
// upgraded nodes. It cannot share its cluster with subscribers that must last: for a minute after
// a transaction or script has published, the end of its node closes them.
func TestCompatMessagesCrossReleases(t *testing.T) {
	t.Parallel()
	m := startMixed(t)
	for _, node := range allNodes {
		m.restart(node, syscall.SIGTERM, true)
		await.NoError(t, "the messages", func() error {
			s, err := m.subscribe(allNodes)
			if err != nil {
				return err
			}
			return s.exchange(publishAlone, publishInTransaction, publishInScript)
		})
	}
}

// publisher sends a message to newsChannel. It may write the keys, which are in two partitions.
type publisher func(m *mixedCluster, cl *redis.Client, keys []string, message string) error

func publishAlone(m *mixedCluster, cl *redis.Client, _ []string, message string) error {
	return cl.Publish(m.ctx, newsChannel, message).Err()
}

func publishInTransaction(m *mixedCluster, cl *redis.Client, keys []string, message string) error {
	_, err := cl.TxPipelined(m.ctx, func(tx redis.Pipeliner) error {
		for _, key := range keys {
			tx.Set(m.ctx, key, message, 0)
		}
		tx.Publish(m.ctx, newsChannel, message)
		return nil
	})
	return err
}

func publishInScript(m *mixedCluster, cl *redis.Client, keys []string, message string) error {
	const script = `redis.call('SET', KEYS[1], ARGV[2]) return redis.call('PUBLISH', ARGV[1], ARGV[2])`
	return cl.Eval(m.ctx, script, keys[:1], newsChannel, message).Err()
}

// subscribers are connections that get the messages of newsChannel.
type subscribers struct {
	m           *mixedCluster
	connections []*redis.PubSub
}

// subscribe subscribes to the channel and to a pattern on each of the nodes.
func (m *mixedCluster) subscribe(nodes []int) (*subscribers, error) {
	s := &subscribers{m: m}
	for _, node := range nodes {
		cl := m.redisOn(node)
		s.connections = append(s.connections, cl.Subscribe(m.ctx, newsChannel), cl.PSubscribe(m.ctx, newsChannel+"*"))
	}
	for _, connection := range s.connections {
		if _, err := connection.ReceiveTimeout(m.ctx, await.Timeout); err != nil {
			s.close()
			return nil, err
		}
	}
	return s, nil
}

func (s *subscribers) close() {
	for _, connection := range s.connections {
		_ = connection.Close() // the node may have closed it
	}
}

// exchange publishes on each node for each partition, and expects every message once and in order.
// It returns an error if a publisher gets one or a subscriber is closed. It ends the subscriptions.
func (s *subscribers) exchange(publishers ...publisher) error {
	s.m.t.Helper()
	defer s.close()
	var sent []string
	for _, node := range allNodes {
		cl := s.m.redisOn(node)
		for partition := range mixedPartitions {
			keys := []string{keyInPartition(partition, "news"), keyInPartition(partition+1, "news")}
			for way, publish := range publishers {
				message := fmt.Sprintf("from node %d, for partition %d, in way %d", node, partition, way)
				if err := publish(s.m, cl, keys, message); err != nil {
					return fmt.Errorf("publish %s: %w", message, err)
				}
				sent = append(sent, message)
			}
		}
	}
	for i, connection := range s.connections {
		var got []string
		for len(got) < len(sent) {
			received, err := connection.ReceiveTimeout(s.m.ctx, await.Timeout)
			if errors.Is(err, os.ErrDeadlineExceeded) {
				break
			}
			if err != nil {
				return fmt.Errorf("subscriber %d: %w", i, err)
			}
			message, isMessage := received.(*redis.Message)
			if !isMessage {
				s.m.t.Fatalf("subscriber %d got %v", i, received)
			}
			got = append(got, message.Payload)
		}
		if !slices.Equal(got, sent) {
			s.m.t.Fatalf("subscriber %d is connected, and got\n%q, want\n%q", i, got, sent)
		}
	}
	return nil
}
