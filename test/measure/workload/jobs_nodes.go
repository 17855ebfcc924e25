package workload

import (
	"sync"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

const (
	dialWithin   = time.Second
	answerWithin = 5 * time.Second
	// poolSize is more connections than the clients of a load can hold.
	poolSize = 64
)

// JobNodes has the Redis clients of real servers without users, whose addresses may change.
type JobNodes struct {
	addresses func() []string

	mu      sync.Mutex
	clients map[string]*redis.Client
}

// NewJobNodes returns the servers at the addresses that a function returns. The caller must Close them.
func NewJobNodes(addresses func() []string) *JobNodes {
	return &JobNodes{addresses: addresses, clients: map[string]*redis.Client{}}
}

// Clients returns a client for each current address, as [NewJobs] needs them.
func (n *JobNodes) Clients() []*redis.Client {
	addresses := n.addresses()
	n.mu.Lock()
	defer n.mu.Unlock()
	var clients []*redis.Client
	for _, address := range addresses {
		if n.clients[address] == nil {
			n.clients[address] = redis.NewClient(&redis.Options{
				Addr:                     address,
				MaxRetries:               -1,
				DialerRetries:            1,
				DialTimeout:              dialWithin,
				ReadTimeout:              answerWithin,
				PoolSize:                 poolSize,
				MaintNotificationsConfig: &maintnotifications.Config{Mode: maintnotifications.ModeDisabled},
			})
		}
		clients = append(clients, n.clients[address])
	}
	return clients
}

// Close closes all connections.
func (n *JobNodes) Close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, client := range n.clients {
		_ = client.Close() // it only fails if it is closed already
	}
}
