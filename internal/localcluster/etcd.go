package localcluster

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/base/sleep"
	"github.com/skshohagmiah/clusterkit/internal/measure/etcd"
)

const etcdMembers = 3

// Etcd is an etcd cluster of three members with the default settings.
type Etcd struct {
	processes
	members []etcdMember
}

type etcdMember struct {
	name, clientAddr, peerAddr, logFile string
	process                             *process
}

// StartEtcd starts the members with their data in dir, and waits until they have a leader.
// The caller must Close the cluster.
func StartEtcd(ctx context.Context, binary, dir string) (*Etcd, error) {
	e := &Etcd{members: make([]etcdMember, etcdMembers)}
	err := e.start(binary, dir)
	if err == nil {
		_, err = e.Leader(ctx)
	}
	if err != nil {
		e.Close()
		return nil, fmt.Errorf("start etcd: %w", err)
	}
	return e, nil
}

func (e *Etcd) start(binary, dir string) (err error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var peers []string
	for i := range e.members {
		m := &e.members[i]
		m.name = fmt.Sprint("etcd-", i+1)
		m.logFile = filepath.Join(dir, m.name+".log")
		for _, addr := range []*string{&m.clientAddr, &m.peerAddr} {
			l, err := holdPort(0, 0)
			if err != nil {
				return err
			}
			*addr = l.Addr().String()
			l.Close()
		}
		peers = append(peers, m.name+"=http://"+m.peerAddr)
	}
	for i := range e.members {
		m := &e.members[i]
		m.process, err = startProcess([]string{
			binary, "--name", m.name, "--data-dir", filepath.Join(dir, m.name), "--initial-cluster", strings.Join(peers, ","),
			"--listen-client-urls", "http://" + m.clientAddr, "--advertise-client-urls", "http://" + m.clientAddr,
			"--listen-peer-urls", "http://" + m.peerAddr, "--initial-advertise-peer-urls", "http://" + m.peerAddr,
			"--logger", "zap", "--log-level", "error", // warnings about slow requests would cost time
		}, nil, m.logFile, (*exec.Cmd).Start)
		if err != nil {
			return err
		}
		e.processes = append(e.processes, m.process)
	}
	return nil
}

// Leader waits until a member leads the cluster, and returns its address for clients.
func (e *Etcd) Leader(ctx context.Context) (string, error) {
	for {
		for _, m := range e.members {
			if !m.process.running() {
				return "", fmt.Errorf("a member ended by itself; the end of %s:\n%s", m.logFile, tail(m.logFile))
			}
			if m.leads(ctx) {
				return m.clientAddr, nil
			}
		}
		if sleep.For(ctx, pollInterval) != nil {
			return "", fmt.Errorf("no member is the leader: %w", context.Cause(ctx))
		}
	}
}

func (m etcdMember) leads(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	c := etcd.New(m.clientAddr)
	defer c.Close()
	leads, err := c.Leads(ctx)
	return err == nil && leads
}
