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
	"time"
)

// refusedWithin is how long the clone of a running node may run.
const refusedWithin = 20 * time.Second

// Clone copies the data of running nodes and starts the copies on other ports, with a
// JOIN_ADDR that names the copies. It returns an error unless each ends with a refusal
// that names the fix. Only the logs of the copies are left afterwards.
func (c *Cluster) Clone(ctx context.Context, ids ...string) (err error) {
	var clones []*Node
	var endpoints []string
	defer func() {
		for _, clone := range clones {
			clone.releasePorts()
			if clone.Running() {
				err = errors.Join(err, clone.kill(context.WithoutCancel(ctx)))
			}
			err = errors.Join(err, os.RemoveAll(clone.DataDir))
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
	return runClones(ctx, clones)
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

// runClones starts all clones, and waits until they are refused.
func runClones(ctx context.Context, clones []*Node) (err error) {
	for _, clone := range clones {
		clone.releasePorts()
		if clone.process, err = startProcess(clone.command, clone.environment(), clone.LogFile, (*exec.Cmd).Start); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, refusedWithin)
	defer cancel()
	for _, clone := range clones {
		select {
		case <-clone.process.done:
		case <-ctx.Done():
			return fmt.Errorf("the clone of %s was not refused, and runs beside its original: see %s", clone.ID, clone.LogFile)
		}
		log := strings.TrimSpace(clone.LogTail())
		if last := log[strings.LastIndex(log, "\n")+1:]; clone.process.exitCode() == 0 || !strings.Contains(last, "kvnode fork") {
			return fmt.Errorf("the clone of %s ended with exit code %d, but not as a refused copy:\n%s", clone.ID, clone.process.exitCode(), log)
		}
	}
	return nil
}
