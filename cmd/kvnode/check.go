package main

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/skshohagmiah/clusterkit/internal/cli"
	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// check returns the reason why the node cannot start, for a start and for kvnode config alike.
// It writes nothing. It accepts ports and a directory that are in use, because the node
// itself may be running.
func (c *config) check(set func(flag string) bool) error {
	if err := c.validate(set); err != nil {
		return usageError{err}
	}
	for _, check := range []func() error{c.checkDataDir, c.checkTokenFile, c.checkListeners} {
		if err := check(); err != nil {
			return usageError{err}
		}
	}
	return nil
}

func (c *config) checkDataDir() error {
	if c.isRemoved() {
		return nil // its files are not opened again, and a crash may have interrupted their archiving
	}
	dir, node := c.control.DataDir, c.stored
	if err := cli.CheckPath(dir); err != nil && node == nil {
		return fmt.Errorf("DATA_DIR: %q: %w", dir, err)
	} else if err != nil {
		full, _ := filepath.Abs(dir) // the working directory exists, because the node is in it
		c.ineffective = append(c.ineffective, fmt.Sprintf("DATA_DIR is taken literally, and the data is in %q: stop the node, move the directory, and set its full path", full))
	}
	if node == nil && exists(filepath.Join(dir, "kv", "data", "MANIFEST")) {
		return fmt.Errorf("DATA_DIR: %q has data but no clusterkit.json, which names their format: restore the directory, or start with an empty one", dir)
	}
	if err := c.options(nil).Check(); err != nil {
		return err
	}
	if err := checkWritable(dir); err != nil {
		return fmt.Errorf("DATA_DIR: %q cannot be written: %w: give this user access, or name another directory", dir, err)
	}
	return kvstore.CheckDataDir(dir, node != nil && node.ClusterUUID != "")
}

func (c *config) checkTokenFile() error {
	dir := filepath.Dir(c.JoinTokenFile)
	if !c.createsToken || dir == filepath.Clean(c.control.DataDir) {
		return nil
	}
	if err := cli.CheckPath(c.JoinTokenFile); err != nil {
		return fmt.Errorf("JOIN_TOKEN_FILE: %q: %w", c.JoinTokenFile, err)
	}
	if err := checkWritable(dir); err != nil {
		return fmt.Errorf("JOIN_TOKEN_FILE: %q is missing and cannot be created: %w: write the join token into it", c.JoinTokenFile, err)
	}
	return nil
}

// checkWritable returns an error if this user cannot create files in a directory, or create
// the directory itself.
func checkWritable(dir string) error {
	if _, err := os.Lstat(dir); errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return checkWritable(filepath.Dir(dir))
	}
	return unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS)
}

// listenAddr is a setting with an address on which the node listens.
type listenAddr struct {
	name string
	addr *string
}

func (c *config) listenAddrs() []listenAddr {
	return []listenAddr{{"RAFT_ADDR", &c.control.RaftAddr}, {"HTTP_ADDR", &c.control.HTTPAddr}, {"RESP_ADDR", &c.store.RedisAddr}, {"RESP_CLUSTER_ADDR", &c.store.RedisClusterAddr}, {"PPROF_ADDR", &c.PprofAddr}}
}

// checkListeners checks that the listen addresses belong to this machine, and differ.
func (c *config) checkListeners() error {
	taken := map[string]*net.TCPAddr{}
	network := c.network()
	for _, l := range c.listenAddrs() {
		if *l.addr == "" {
			continue
		}
		host, port, _ := net.SplitHostPort(*l.addr) // validate has split it before
		addr, err := resolveListenAddr(network, net.JoinHostPort(cmp.Or(host, "127.0.0.1"), port))
		if err != nil {
			return fmt.Errorf("%s: %w; use an address of this machine, and a port up to 65535", l.name, err)
		}
		for name, other := range taken {
			if addr.Port != 0 && addr.Port == other.Port && (addr.IP.Equal(other.IP) || addr.IP.IsUnspecified() || other.IP.IsUnspecified()) {
				return fmt.Errorf("%s: %s has port %d too: give each its own port", l.name, name, addr.Port)
			}
		}
		taken[l.name] = addr
		// UDP, so that the probe takes no port from a node that is starting.
		probe, err := net.ListenUDP("udp", &net.UDPAddr{IP: addr.IP, Zone: addr.Zone})
		if err == nil {
			_ = probe.Close()
		} else if errors.Is(err, unix.EADDRNOTAVAIL) {
			return fmt.Errorf("%s: %s: %w; use an address of this machine", l.name, *l.addr, unix.EADDRNOTAVAIL)
		}
	}
	return nil
}

func resolveListenAddr(network *dnscache.Cache, address string) (*net.TCPAddr, error) {
	resolved, err := network.ListenAddr(address)
	if err != nil {
		return nil, err
	}
	return net.ResolveTCPAddr("tcp", resolved)
}
