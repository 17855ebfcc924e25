package kvstore

import (
	"net"

	"github.com/skshohagmiah/clusterkit/kvstore/internal/core"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/blocking"
	_ "github.com/skshohagmiah/clusterkit/kvstore/internal/redis/datatype" // it registers its commands
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/keyspace"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/overhttp"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/pubsub"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/resp"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/script"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/redis/tracking"
)

// This file is all that connects the folder internal/redis to the plain store.

// RedisService is the name in [clusterkit.Node.Services] under which nodes publish their
// address for Redis clients.
const RedisService = resp.Service

// RedisClusterService is the name for the address of [Node.ServeRedisCluster].
const RedisClusterService = resp.ClusterService

// redisFeatures are the features that the Redis server and the node call.
type redisFeatures struct {
	keys     *keyspace.Keyspace
	replicas *keyspace.ReplicaCounter
	broker   *pubsub.Broker
	blocking *blocking.Service
	server   *resp.Server
}

// openRedis starts the features of Redis, after those of the plain store.
func (f *features) openRedis(c *core.Core, o Options) error {
	r := &f.redis
	r.keys = keyspace.New(c, f.scans)
	f.add(r.keys)

	r.replicas = keyspace.NewReplicaCounter(c)
	f.add(r.replicas)

	events, err := o.keyspaceEvents()
	if err != nil {
		return err
	}
	r.broker, err = pubsub.New(c, f.watches, events)
	if err != nil {
		return err
	}
	f.add(r.broker)

	f.add(script.New(c, r.broker))

	r.blocking, err = blocking.New(c)
	if err != nil {
		return err
	}
	f.add(r.blocking)

	f.add(overhttp.NewCommands(c.Router, r.keys, r.broker))
	f.add(overhttp.NewElements(c))
	return nil
}

// keyspaceEvents parses [Options.NotifyKeyspaceEvents].
func (o Options) keyspaceEvents() (pubsub.Events, error) {
	events, err := pubsub.ParseEvents(o.NotifyKeyspaceEvents)
	if err != nil {
		return events, errOption("NotifyKeyspaceEvents", "%q: %w", o.NotifyKeyspaceEvents, err)
	}
	return events, nil
}

// prepareRedis creates the server for Redis clients.
func (n *Node) prepareRedis(o Options) {
	redis := resp.Options{
		Node:          n.ck.GetMyNodeID(),
		Map:           n.ck.Map,
		Primary:       n.core.Engine.LikelyPrimary,
		Starting:      n.core.Router.Starting,
		Now:           n.core.Engine.TimeOfDay,
		Logger:        n.log,
		Recovered:     n.core.Router.Recovered,
		Clients:       n.core.Clients,
		Store:         n.core.Router,
		AdmitWrites:   n.core.Router.AdmitWrites,
		Admission:     n.core.Router.Admission(),
		BacklogMemory: int64(n.core.Buffers.Limit()),
		Parts:         n.core.Batches,
		Keyspace:      n.features.redis.keys,
		Replicas:      n.features.redis.replicas,
		Broker:        n.features.redis.broker,
		Blocking:      n.features.redis.blocking,
		Capacity:      n.features.status,
		AllowFlush:    o.AllowFlush,
		Advertised:    o.RedisAdvertiseAddr != "",
		GatewayHost:   n.hostNames.First(),
		Writes:        tracking.SourceOf(n.core, n.features.watches),
		Authenticate:  func(name, token string) (resp.Session, error) { return n.users.Authenticate(name, token) },
		Anonymous:     n.anonymous,
		HasUsers:      n.HasUsers,
	}
	n.features.redis.server = resp.New(redis)
}

// ServeRedis serves Redis clients on l until [Node.Close]. Unless the node is anonymous,
// clients need TLS.
func (n *Node) ServeRedis(l net.Listener) { n.serveRedis(resp.Port{Listener: l}) }

// ServeRedisCluster is like [Node.ServeRedis], for a second port whose address the node publishes as
// [RedisClusterService]. The cluster sends Redis Cluster clients there. They ask each node for its
// keys, and other clients ask one node for all keys, so only the port tells them apart. Until all
// nodes have this port, cluster clients see a single shard, whose node forwards their commands.
func (n *Node) ServeRedisCluster(l net.Listener) { n.serveRedis(resp.Port{Listener: l, Cluster: true}) }

func (n *Node) serveRedis(port resp.Port) {
	if !n.anonymous {
		port.Secure = func(conn net.Conn) net.Conn {
			secured, _ := n.ck.Secure(accepted{port.Listener, conn}).Accept() // it cannot fail
			return secured
		}
	}
	n.serving.Go(func() { n.served <- n.features.redis.server.Serve(port) })
}

// accepted is a listener that has a connection ready.
type accepted struct {
	net.Listener
	conn net.Conn
}

func (a accepted) Accept() (net.Conn, error) { return a.conn, nil }
