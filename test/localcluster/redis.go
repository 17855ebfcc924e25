package localcluster

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"strings"
)

// Redis is one Redis or Valkey server without cluster mode. It syncs its log before it responds.
type Redis struct {
	processes
	server  *valkeyServer
	version string
}

// StartRedis starts a server with its data in dir, and waits until it answers. The caller must Close it.
func StartRedis(ctx context.Context, binary, dir string) (*Redis, error) {
	s, err := startValkeyServer(binary, dir, false)
	if err != nil {
		return nil, fmt.Errorf("start Redis: %w", err)
	}
	r := &Redis{processes: processes{s.process}, server: s}
	if err := s.retry(ctx, func() error { return s.listens(ctx) }); err != nil {
		r.Close()
		return nil, fmt.Errorf("start Redis: %w", err)
	}
	if r.version, err = s.version(ctx); err != nil {
		r.Close()
		return nil, fmt.Errorf("start Redis: %w", err)
	}
	return r, nil
}

// version returns the version that the server reports.
func (s *valkeyServer) version(ctx context.Context) (string, error) {
	info := s.admin.InfoMap(ctx, "server")
	return cmp.Or(info.Item("Server", "valkey_version"), info.Item("Server", "redis_version")), info.Err()
}

// Addr returns the address of the server.
func (r *Redis) Addr() string { return r.server.addr() }

// Version returns the version that the server reports.
func (r *Redis) Version() string { return r.version }

// Follow makes the server a replica of the one at addr, and waits until it is in sync.
func (r *Redis) Follow(ctx context.Context, addr string) error {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return err
	}
	if err := r.server.admin.Do(ctx, "REPLICAOF", host, port).Err(); err != nil {
		return err
	}
	return r.awaitInfo(ctx, "master_link_status:up", "aof_rewrite_in_progress:0", "aof_rewrite_scheduled:0")
}

// Promote makes a replica a primary. It first waits until the replica has read all that its
// dead primary has sent.
func (r *Redis) Promote(ctx context.Context) error {
	if err := r.awaitInfo(ctx, "master_link_status:down"); err != nil {
		return err
	}
	return r.server.admin.Do(ctx, "REPLICAOF", "NO", "ONE").Err()
}

// awaitInfo waits until INFO has some lines.
func (r *Redis) awaitInfo(ctx context.Context, lines ...string) error {
	return r.server.retry(ctx, func() error {
		info, err := r.server.admin.Info(ctx, "replication", "persistence").Result()
		for _, line := range lines {
			if err == nil && !strings.Contains(info, line) {
				err = fmt.Errorf("INFO lacks %s", line)
			}
		}
		return err
	})
}

// Close kills the server with SIGKILL, and waits until it has ended. Data and log are kept.
func (r *Redis) Close() {
	r.processes.Close()
	_ = r.server.admin.Close() // it only fails if it is closed already
}
