package workers

import (
	"context"
	"fmt"
	"net"
	"path/filepath"
	"slices"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/test/localcluster"
	"github.com/skshohagmiah/clusterkit/test/measure/target"
)

const (
	anyPort = "127.0.0.1:0"
	// relayHost is a second loopback address. The kvnodes advertise it, and relays listen there
	// on the same ports.
	relayHost = "127.0.0.2"
)

// store is a running store. Its primary is the one that has the queue.
type store struct {
	// primary and survivor are the Redis ports of the primary and of another server.
	primary, survivor string
	// links carry all traffic between the servers.
	links []*relay
	// killPrimary ends the primary with SIGKILL.
	killPrimary func(context.Context) error
	// failOver does what an operator must do before the survivor serves.
	failOver func(context.Context) error
	// cleanups end the servers and the links.
	cleanups []func()
}

func (s *store) close() {
	for _, cleanup := range slices.Backward(s.cleanups) {
		cleanup()
	}
}

// addLink puts a relay in front of a server's port.
func (s *store) addLink(addr, target string) (*relay, error) {
	link, err := newRelay(addr, target)
	if err != nil {
		return nil, err
	}
	s.links = append(s.links, link)
	s.cleanups = append(s.cleanups, link.close)
	return link, nil
}

// startRedis starts a primary with a replica.
func (s *store) startRedis(ctx context.Context, binary, dir string) (version string, err error) {
	primary, err := localcluster.StartRedis(ctx, binary, filepath.Join(dir, "primary"))
	if err != nil {
		return "", err
	}
	s.cleanups = append(s.cleanups, primary.Close)
	replica, err := localcluster.StartRedis(ctx, binary, filepath.Join(dir, "replica"))
	if err != nil {
		return "", err
	}
	s.cleanups = append(s.cleanups, replica.Close)
	link, err := s.addLink(anyPort, primary.Addr())
	if err != nil {
		return "", err
	}
	s.primary = primary.Addr()
	s.survivor = replica.Addr()
	s.killPrimary = func(context.Context) error {
		primary.Close()
		return nil
	}
	s.failOver = replica.Promote
	return primary.Version(), replica.Follow(ctx, link.addr())
}

// startNodes starts three kvnodes with their default settings.
func (s *store) startNodes(ctx context.Context, binary, dir, queueKey string) error {
	c, err := localcluster.New(localcluster.Options{Binary: binary, Dir: dir, Env: []string{"ADVERTISE_ADDR=" + relayHost}})
	if err != nil {
		return err
	}
	s.cleanups = append(s.cleanups, c.Close)
	nodes := c.Nodes()
	for _, n := range nodes {
		for _, addr := range []string{n.HTTPAddr, n.RaftAddr, n.RESPClusterAddr} {
			if _, err := s.addLink(advertised(addr), addr); err != nil {
				return fmt.Errorf("the demonstration needs the loopback address %s, as Linux has it: %w", relayHost, err)
			}
		}
		if err := n.Start(ctx); err != nil {
			return err
		}
	}
	if err := c.WaitEven(ctx); err != nil {
		return err
	}
	primaries, err := target.Primaries(ctx, target.Options{Endpoints: []string{nodes[0].RESPAddr}})
	if err != nil {
		return err
	}
	primary := primaries[clusterkit.Slot(queueKey)]
	victim := slices.IndexFunc(nodes, func(n *localcluster.Node) bool { return advertised(n.RESPClusterAddr) == primary })
	if victim < 0 {
		return fmt.Errorf("the primary of %s is at %q, where no node is", queueKey, primary)
	}
	s.primary = nodes[victim].RESPAddr
	s.survivor = nodes[(victim+1)%len(nodes)].RESPAddr
	s.killPrimary = func(ctx context.Context) error { return c.Kill9(ctx, victim) }
	s.failOver = func(context.Context) error { return nil }
	return nil
}

// advertised returns the address under which other nodes know a port of a node.
func advertised(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // localcluster has made it
	return net.JoinHostPort(relayHost, port)
}
