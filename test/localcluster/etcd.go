package localcluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const etcdMembers = 3

// Etcd is an etcd cluster of three members with the default settings.
type Etcd struct {
	processes
	members []etcdMember
}

type etcdMember struct{ name, clientAddr, peerAddr string }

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

func (e *Etcd) start(binary, dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var peers []string
	for i := range e.members {
		m := &e.members[i]
		m.name = fmt.Sprint("etcd-", i+1)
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
	for _, m := range e.members {
		p, err := startProcess([]string{
			binary, "--name", m.name, "--data-dir", filepath.Join(dir, m.name), "--initial-cluster", strings.Join(peers, ","),
			"--listen-client-urls", "http://" + m.clientAddr, "--advertise-client-urls", "http://" + m.clientAddr,
			"--listen-peer-urls", "http://" + m.peerAddr, "--initial-advertise-peer-urls", "http://" + m.peerAddr,
			"--logger", "zap", "--log-level", "error", // warnings about slow requests would cost time
		}, nil, filepath.Join(dir, m.name+".log"), (*exec.Cmd).Start)
		if err != nil {
			return err
		}
		e.processes = append(e.processes, p)
	}
	return nil
}

// Leader waits until a member leads the cluster, and returns its address for clients.
func (e *Etcd) Leader(ctx context.Context) (addr string, err error) {
	err = poll(ctx, e.died, func() error {
		for _, m := range e.members {
			if m.leads(ctx) {
				addr = m.clientAddr
				return nil
			}
		}
		return errors.New("no member is the leader")
	})
	return addr, err
}

func (m etcdMember) leads(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	c := NewEtcdClient(m.clientAddr)
	defer c.Close()
	leads, err := c.Leads(ctx)
	return err == nil && leads
}
