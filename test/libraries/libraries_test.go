//go:build unix

// Package libraries_test tests hooks and storages that use real libraries. It is a module of its own, so
// importers of clusterkit do not download them.
package libraries_test

import (
	"context"
	"database/sql"
	"fmt"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/dgraph-io/badger/v4"
	_ "github.com/lib/pq"
	"github.com/redis/go-redis/v9"
	"golang.org/x/sync/errgroup"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/realserver"
)

// servers has the addresses at which the hooks find their servers. Their clients stay open until
// the test ends.
type servers struct {
	t                     *testing.T
	postgres, redis, grpc string
}

func (s servers) check(err error) {
	if err != nil {
		s.t.Error(err)
	}
}

func startServers(t *testing.T) servers {
	s := servers{t: t, redis: realserver.StartRedis(t).Addr, postgres: realserver.StartPostgres(t).NewDatabase("hooks"), grpc: freeport.Addr(t)}
	listener, err := net.Listen("tcp", s.grpc)
	must(t, err)
	grpcServer := grpc.NewServer()
	healthpb.RegisterHealthServer(grpcServer, health.NewServer())
	go func() { _ = grpcServer.Serve(listener) }()
	t.Cleanup(grpcServer.Stop)
	return s
}

func (s servers) openSQL() *sql.DB {
	db, err := sql.Open("postgres", s.postgres)
	s.check(err)
	s.t.Cleanup(func() { _ = db.Close() })
	return db
}

func (s servers) openRedis() *redis.Client {
	client := redis.NewClient(&redis.Options{Addr: s.redis, MinIdleConns: 2})
	s.t.Cleanup(func() { _ = client.Close() })
	return client
}

func (s servers) useSQL() {
	_, err := s.openSQL().Exec("SELECT 1")
	s.check(err)
}

func (s servers) useRedis() {
	client := s.openRedis()
	s.check(client.Set(s.t.Context(), "key", "value", 0).Err())
	client.Subscribe(s.t.Context(), "news").Channel()
}

func (s servers) useBadger() {
	db, err := badger.Open(badger.DefaultOptions(s.t.TempDir()).WithLogger(nil).WithMemTableSize(8 << 20).WithValueLogFileSize(8 << 20))
	if err != nil {
		s.t.Error(err)
		return
	}
	s.t.Cleanup(func() { _ = db.Close() })
	s.check(db.Update(func(tx *badger.Txn) error { return tx.Set([]byte("key"), []byte("value")) }))
}

func (s servers) useGRPC() {
	conn, err := grpc.NewClient("passthrough:///"+s.grpc, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		s.t.Error(err)
		return
	}
	s.t.Cleanup(func() { _ = conn.Close() })
	_, err = healthpb.NewHealthClient(conn).Check(s.t.Context(), &healthpb.HealthCheckRequest{})
	s.check(err)
}

// These hooks return while their work goes on, until the list named gate gets elements.

func (s servers) popInOwnGoroutine() {
	client := s.openRedis()
	go func() { s.check(client.BLPop(s.t.Context(), 0, "gate").Err()) }()
}

func (s servers) popInErrgroup() {
	client := s.openRedis()
	new(errgroup.Group).Go(func() error { return client.BLPop(s.t.Context(), 0, "gate").Err() })
}

func (s servers) popInLibraryFunction() {
	go s.openRedis().BLPop(s.t.Context(), 0, "gate")
}

func TestHooksWithRealLibraries(t *testing.T) {
	s := startServers(t)
	completing := []func(){s.useSQL, s.useRedis, s.useBadger, s.useGRPC}
	awaited := []func(){s.popInOwnGoroutine, s.popInErrgroup, s.popInLibraryFunction}
	hooks := append(completing, awaited...)

	// There is one partition for each function and each kind of hook.
	var called sync.Map
	callHook := func(kind int, partitionID string) {
		var index int
		_, err := fmt.Sscanf(partitionID, "partition-%d", &index)
		s.check(err)
		if index%2 == kind {
			called.Store(index, true)
			hooks[index/2]()
		}
	}
	first := freeport.Addr(t)
	start(t, clusterkit.Options{NodeID: "node-1", HTTPAddr: first, Bootstrap: true, BootstrapPartitionCount: 2 * len(hooks)}, func(*clusterkit.ClusterKit) {})
	second := start(t, clusterkit.Options{NodeID: "node-2", HTTPAddr: freeport.Addr(t), JoinAddr: first}, func(ck *clusterkit.ClusterKit) {
		ck.OnPartitionChange(func(partitionID string, _, _ *clusterkit.Node) { callHook(0, partitionID) })
		ck.HandlePartitionChange(func(_ context.Context, change clusterkit.PartitionChange) error {
			callHook(1, change.PartitionID)
			return nil
		})
	})
	isComplete := func(index int) bool { return second.IsComplete(&second.Map().Partitions[index], "node-2") }
	awaitComplete := func(count int) {
		for index := range count {
			await.True(t, fmt.Sprint("the copy of partition ", index), func() bool { return isComplete(index) })
			if _, ok := called.Load(index); !ok {
				t.Errorf("partition %d is complete without a call of its hook", index)
			}
		}
	}

	awaitComplete(2 * len(completing))
	for index := 2 * len(completing); index < 2*len(hooks); index++ {
		// The warning comes after ten seconds, long after a copy would have completed by mistake.
		await.True(t, fmt.Sprint("a warning for partition ", index), func() bool {
			return strings.Contains(strings.Join(second.Warnings(), " "), fmt.Sprint("partition-", index, ","))
		})
		if isComplete(index) {
			t.Errorf("partition %d is complete while its goroutine waits for Redis", index)
		}
	}
	client := s.openRedis()
	for range 2 * len(awaited) {
		s.check(client.LPush(t.Context(), "gate", "go on").Err())
	}
	awaitComplete(2 * len(hooks))
}

func start(t *testing.T, options clusterkit.Options, prepare func(*clusterkit.ClusterKit)) *clusterkit.ClusterKit {
	options.RaftAddr = freeport.Addr(t)
	options.DataDir = t.TempDir()
	options.Logger = slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn}))
	ck, err := clusterkit.NewClusterKit(options)
	if err != nil {
		t.Fatal(err)
	}
	prepare(ck)
	t.Cleanup(func() { _ = ck.Stop() })
	if err := ck.Start(); err != nil {
		t.Fatal(err)
	}
	return ck
}
