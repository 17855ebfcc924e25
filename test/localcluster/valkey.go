package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/redis/go-redis/v9"
)

const (
	// ValkeyReplicas is the number of replicas of each primary of a [Valkey].
	ValkeyReplicas  = 2
	valkeyPrimaries = 3
	slotCount       = 16384
)

// Valkey is a set of Valkey primaries with two replicas each. Every server syncs its log
// before it responds, to a client or to its primary.
type Valkey struct {
	processes
	primaries int
	// servers begins with the primaries.
	servers []*valkeyServer
	version string
}

type valkeyServer struct {
	port, busPort string
	process       *Process
	admin         *redis.Client
}

// StartValkey starts a Valkey Cluster of three primaries with its data in dir, and waits
// until all replicas are in sync. The caller must Close it.
func StartValkey(ctx context.Context, binary, dir string) (*Valkey, error) {
	return startValkey(ctx, binary, dir, valkeyPrimaries)
}

// StartSingleValkey is like [StartValkey], but starts one primary without cluster mode.
// A plain client can use all its keys.
func StartSingleValkey(ctx context.Context, binary, dir string) (*Valkey, error) {
	return startValkey(ctx, binary, dir, 1)
}

func startValkey(ctx context.Context, binary, dir string, primaries int) (*Valkey, error) {
	v := &Valkey{primaries: primaries}
	if err := v.start(ctx, binary, dir); err != nil {
		v.Close()
		return nil, fmt.Errorf("start Valkey: %w", err)
	}
	return v, nil
}

func (v *Valkey) clustered() bool { return v.primaries > 1 }

func (v *Valkey) start(ctx context.Context, binary, dir string) error {
	for i := range v.primaries * (1 + ValkeyReplicas) {
		s, err := startValkeyServer(binary, filepath.Join(dir, fmt.Sprintf("valkey-%d", i+1)), v.clustered())
		if err != nil {
			return err
		}
		v.servers, v.processes = append(v.servers, s), append(v.processes, s.process)
	}
	type step func(ctx context.Context, i int) error
	steps := []step{v.listens, v.follow, v.inSync}
	if v.clustered() {
		steps = []step{v.listens, v.meet, v.takeRole, v.knowsSlots, v.inSync}
	}
	for _, step := range steps {
		for i, s := range v.servers {
			if err := s.retry(ctx, func() error { return step(ctx, i) }); err != nil {
				return err
			}
		}
	}
	var err error
	v.version, err = v.servers[0].version(ctx)
	return err
}

func startValkeyServer(binary, dir string, clustered bool) (*valkeyServer, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	s := new(valkeyServer)
	for _, port := range []*string{&s.port, &s.busPort} {
		l, err := holdPort(0, 0)
		if err != nil {
			return nil, err
		}
		_, *port, _ = net.SplitHostPort(l.Addr().String())
		l.Close()
	}
	args := []string{
		binary, "--bind", "127.0.0.1", "--port", s.port, "--dir", dir,
		"--appendonly", "yes", "--appendfsync", "always", "--save", "",
		// A rewrite of the log would fork the server, and slow down whichever load runs then.
		"--auto-aof-rewrite-percentage", "0",
		"--repl-diskless-sync-delay", "0", // only shortens the start
	}
	if clustered {
		args = append(args, "--cluster-enabled", "yes", "--cluster-port", s.busPort)
	}
	var err error
	s.process, err = startProcess(args, nil, dir+".log", (*exec.Cmd).Start)
	if err != nil {
		return nil, err
	}
	s.admin = redis.NewClient(&redis.Options{Addr: s.addr(), Protocol: 2, DisableIdentity: true, MaxRetries: -1})
	return s, nil
}

func (s *valkeyServer) addr() string { return net.JoinHostPort("127.0.0.1", s.port) }

// retry calls try until it succeeds, the server ends, or ctx ends.
func (s *valkeyServer) retry(ctx context.Context, try func() error) error {
	if err := poll(ctx, s.process.Died, try); err != nil {
		return fmt.Errorf("%s: %w", s.addr(), err)
	}
	return nil
}

// listens returns nil if server i accepts connections.
func (v *Valkey) listens(ctx context.Context, i int) error { return v.servers[i].listens(ctx) }

func (s *valkeyServer) listens(ctx context.Context) error {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", s.addr())
	if err != nil {
		return err
	}
	return conn.Close()
}

// meet introduces server i to all servers before it, which is faster than gossip.
func (v *Valkey) meet(ctx context.Context, i int) error {
	for _, other := range v.servers[:i] {
		if err := v.servers[i].admin.Do(ctx, "CLUSTER", "MEET", "127.0.0.1", other.port, other.busPort).Err(); err != nil {
			return err
		}
	}
	return nil
}

// takeRole gives server i its share of the slots, or makes it a replica.
func (v *Valkey) takeRole(ctx context.Context, i int) error {
	admin := v.servers[i].admin
	if i < valkeyPrimaries {
		return admin.ClusterAddSlotsRange(ctx, i*slotCount/valkeyPrimaries, (i+1)*slotCount/valkeyPrimaries-1).Err()
	}
	primary, err := v.servers[i%valkeyPrimaries].admin.ClusterMyID(ctx).Result()
	if err != nil {
		return err
	}
	return admin.ClusterReplicate(ctx, primary).Err()
}

// follow makes server i a replica of the only primary, unless it is that primary.
func (v *Valkey) follow(ctx context.Context, i int) error {
	if i == 0 {
		return nil
	}
	return v.servers[i].admin.Do(ctx, "REPLICAOF", "127.0.0.1", v.servers[0].port).Err()
}

// knowsSlots returns nil if server i knows the primaries of all slots.
func (v *Valkey) knowsSlots(ctx context.Context, i int) error {
	info, err := v.servers[i].admin.ClusterInfo(ctx).Result()
	if err == nil && !strings.Contains(info, "cluster_state:ok") {
		return errors.New("not every slot has a primary")
	}
	return err
}

// inSync returns nil if the replication of server i works. A new replica syncs its
// log only once it has rewritten it.
func (v *Valkey) inSync(ctx context.Context, i int) error {
	info, err := v.servers[i].admin.Info(ctx, "replication", "persistence").Result()
	switch {
	case err != nil:
		return err
	case i < v.primaries && strings.Count(info, "state=online") < ValkeyReplicas:
		return errors.New("a replica is not online")
	case i >= v.primaries && !strings.Contains(info, "master_link_status:up"):
		return errors.New("the replica is not connected")
	case !strings.Contains(info, "aof_rewrite_in_progress:0") || !strings.Contains(info, "aof_rewrite_scheduled:0"):
		return errors.New("the server is rewriting its log")
	}
	return nil
}

// Version returns the version that the servers report.
func (v *Valkey) Version() string { return v.version }

// Addr returns the address of a primary.
func (v *Valkey) Addr() string { return v.servers[0].addr() }

// Close kills the servers and waits until they have ended. Data and logs are kept.
func (v *Valkey) Close() {
	for _, s := range v.servers {
		_ = s.admin.Close()
	}
	v.processes.Close()
}
