package localcluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
)

// Clone copies the data of running nodes and starts the copies on other ports, with a
// JOIN_ADDR that names the copies. It returns an error unless each ends with a refusal
// that names the fix. Only the logs of the copies are left afterwards.
func (c *Cluster) Clone(ctx context.Context, ids ...string) (err error) {
	var clones []*Node
	var endpoints []string
	defer func() {
		for _, clone := range clones {
			err = errors.Join(err, clone.release(), os.RemoveAll(clone.DataDir))
		}
	}()
	for _, id := range ids {
		i, err := c.Index(id)
		if err != nil {
			return err
		}
		n := c.Nodes()[i]
		dir := filepath.Join(filepath.Dir(n.LogFile), id+"-clone")
		clone := &Node{
			ID: id, DataDir: dir, LogFile: dir + ".log",
			name: n.name, command: n.command, env: n.env, log: n.log.With("clone", true), others: func() []string { return endpoints },
		}
		clones = append(clones, clone)
		if err := clone.settleBeside(n); err != nil {
			return err
		}
		endpoints = append(endpoints, clone.HTTPAddr)
		if err := errors.Join(c.Pause(i), os.CopyFS(dir, os.DirFS(n.DataDir)), c.Continue(i), c.WaitInSync(ctx)); err != nil {
			return err
		}
	}
	return concurrently(clones, func(clone *Node) error { return clone.startAsClone(ctx) })
}

// settleBeside chooses other ports on the host of the original.
func (n *Node) settleBeside(original *Node) error {
	err := n.settle("", 0, Options{})
	host, _, _ := net.SplitHostPort(original.HTTPAddr)
	for _, addr := range []*string{&n.HTTPAddr, &n.RESPAddr, &n.RESPClusterAddr, &n.RaftAddr} {
		_, port, _ := net.SplitHostPort(*addr)
		*addr = net.JoinHostPort(host, port)
	}
	return err
}

// startAsClone starts the node, and waits until it is refused as a clone.
func (n *Node) startAsClone(ctx context.Context) error {
	log, err := n.startRefused(ctx)
	if err != nil {
		return fmt.Errorf("the clone of %w", err)
	}
	if last := log[strings.LastIndex(log, "\n")+1:]; !strings.Contains(last, "kvnode fork") {
		return fmt.Errorf("the clone of %s failed, but not as a refused copy:\n%s", n.ID, log)
	}
	return nil
}
