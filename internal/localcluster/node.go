package localcluster

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/base/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Node is a kvnode process, across all its restarts.
type Node struct {
	ID       string
	HTTPAddr string
	RESPAddr string
	RaftAddr string
	// RESPClusterAddr is where the node sends Redis Cluster clients.
	RESPClusterAddr string
	// PprofAddr is "" without [Options].Pprof.
	PprofAddr string
	DataDir   string
	// LogFile receives the output of all its processes.
	LogFile string

	name    string
	founder bool
	// command starts the node. Its environment consists of env and the settings of
	// this node.
	command []string
	env     []string
	// others returns the HTTP addresses of the other nodes.
	others func() []string
	log    *slog.Logger
	// client sends requests to this node only.
	client *client.Client
	// operator sends requests with the join token, if the cluster has one.
	operator *http.Client
	// lastIncarnation is the highest session that is known to have ended.
	lastIncarnation atomic.Uint64
	// left is true if the node has left the cluster.
	left atomic.Bool

	mu      sync.Mutex
	process *process
	// wanted is true from the start of the process until this package ends it.
	wanted bool
	// started is true after the first start.
	started bool
	// held reserves the addresses until the first start.
	held []net.Listener
}

// newNode returns node i with reserved addresses.
func newNode(i int, o Options) (*Node, error) {
	id := fmt.Sprintf("node-%d", i+1)
	var place Place
	if o.Place != nil {
		var err error
		if place, err = o.Place(id); err != nil {
			return nil, fmt.Errorf("place of %s: %w", id, err)
		}
	}
	n := &Node{
		ID:      id,
		DataDir: cmp.Or(place.DataDir, filepath.Join(o.Dir, id)),
		LogFile: filepath.Join(o.Dir, id+".log"),
		name:    fmt.Sprintf("Server-%d", i+1),
		founder: i == 0,
		command: append(slices.Clone(place.Enter), o.Binary),
		env:     slices.Concat(o.Env, place.Env),
		log:     o.Log,
	}
	if o.JoinToken != "" {
		n.env = append(slices.Clone(n.env), "JOIN_TOKEN="+o.JoinToken)
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if _, err := (identity.Login{JoinToken: o.JoinToken}).Prepare(transport); err != nil {
		return nil, err
	}
	n.operator = &http.Client{Timeout: probeTimeout, Transport: transport}
	if err := n.settle(place.Host, i, o); err != nil {
		n.releasePorts()
		return nil, err
	}
	cl, err := client.New(client.Config{Endpoints: []string{n.HTTPAddr}, JoinToken: o.JoinToken, Timeout: statusTimeout, Dial: dialOnly(n.HTTPAddr)})
	if err != nil {
		n.releasePorts()
		return nil, err
	}
	n.client = cl
	return n, nil
}

// settle chooses the addresses of the node.
func (n *Node) settle(host string, i int, o Options) error {
	for _, port := range []struct {
		addr  *string
		first int
		usual string
	}{{&n.HTTPAddr, o.HTTPPort, "8080"}, {&n.RESPAddr, o.RESPPort, "6379"}, {&n.RaftAddr, o.RaftPort, "9001"}, {&n.RESPClusterAddr, 0, "6380"}} {
		if host != "" {
			*port.addr = net.JoinHostPort(host, port.usual)
			continue
		}
		l, err := holdPort(port.first, i)
		if err != nil {
			return err
		}
		n.held = append(n.held, l)
		*port.addr = l.Addr().String()
	}
	if o.Pprof {
		l, err := holdPort(0, i)
		if err != nil {
			return err
		}
		n.held = append(n.held, l)
		n.PprofAddr = l.Addr().String()
	}
	return nil
}

// environment returns the environment of the process. Node 0 bootstraps the
// cluster at its first start. All other nodes join the existing ones. Node 0
// does the same at later starts, because it may have lost its data.
func (n *Node) environment() []string {
	env := []string{
		"NODE_ID=" + n.ID,
		"NODE_NAME=" + n.name,
		"HTTP_ADDR=" + n.HTTPAddr,
		"RESP_ADDR=" + n.RESPAddr,
		"RESP_CLUSTER_ADDR=" + n.RESPClusterAddr,
		"RAFT_ADDR=" + n.RaftAddr,
		"DATA_DIR=" + n.DataDir,
		// Without this, only root could shift the node's clock or inject faults into its files.
		"GOTRACEBACK=crash",
	}
	if n.PprofAddr != "" {
		env = append(env, "PPROF_ADDR="+n.PprofAddr)
	}
	if others := n.others(); n.founder && (!n.started || len(others) == 0) {
		env = append(env, "BOOTSTRAP=true")
	} else {
		env = append(env, "JOIN_ADDR="+strings.Join(others, ","))
	}
	return append(env, n.env...)
}

// commandLine returns a shell command that starts the node.
func (n *Node) commandLine() string {
	return strings.Join(slices.Concat([]string{"env"}, n.environment(), n.command), " ")
}

// Start starts the node's process, and waits until its HTTP server answers. The
// node may not be ready to serve yet.
func (n *Node) Start(ctx context.Context) error { return n.start(ctx, (*exec.Cmd).Start) }

func (n *Node) start(ctx context.Context, launch func(*exec.Cmd) error) error {
	n.mu.Lock()
	if n.process.running() {
		n.mu.Unlock()
		return fmt.Errorf("%s is running already", n.ID)
	}
	n.releasePorts()
	p, err := startProcess(n.command, n.environment(), n.LogFile, launch)
	n.process, n.wanted, n.started = p, err == nil, true
	n.mu.Unlock()
	if err != nil {
		return fmt.Errorf("start %s: %w", n.ID, err)
	}
	n.log.Info("started", "node", n.ID, "pid", p.pid())
	return p.untilLive(ctx, n)
}

// Answers reports whether a process answers at the node's HTTP address, also one that this
// package has not started.
func (n *Node) Answers(ctx context.Context) bool { return probe(ctx, n.HTTPAddr, "/livez") == nil }

// PID returns the process ID of the node, 0 if it is not running.
func (n *Node) PID() int {
	if p := n.current(); p.running() {
		return p.pid()
	}
	return 0
}

// Running reports whether the node's process runs.
func (n *Node) Running() bool { return n.current().running() }

func (n *Node) current() *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// died returns an error if the process has ended by itself.
func (n *Node) died() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.wanted || n.process.running() {
		return nil
	}
	return fmt.Errorf("%s ended by itself with exit code %d; the end of %s:\n%s", n.ID, n.process.exitCode(), n.LogFile, tail(n.LogFile))
}

// watch waits until the running process ends by itself, or ctx ends. If the
// process ends, watch logs that, with a command that starts it again.
func (n *Node) watch(ctx context.Context) {
	p := n.current()
	if p == nil {
		return
	}
	select {
	case <-p.done:
	case <-ctx.Done():
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == p && n.wanted && !p.running() {
		n.wanted = false
		n.log.Warn("ended by itself", "node", n.ID, "pid", p.pid(), "state", p.cmd.ProcessState.String(), "log", n.LogFile, "again", n.commandLine())
	}
}

// send sends a signal that does not end the process.
func (n *Node) send(s syscall.Signal) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.process.running() {
		return fmt.Errorf("%s to %s: it is not running", s, n.ID)
	}
	n.process.signal(s)
	n.log.Info(s.String(), "node", n.ID)
	return nil
}

// end sends a signal that ends the process, and returns the process.
func (n *Node) end(s syscall.Signal) *process {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process.running() {
		n.wanted = false
		n.process.signal(s)
	}
	return n.process
}

func (n *Node) kill(ctx context.Context) error {
	if err := n.died(); err != nil {
		return err
	}
	if !n.Running() {
		return fmt.Errorf("kill %s: it is not running", n.ID)
	}
	p := n.end(syscall.SIGKILL)
	select {
	case <-p.done:
	case <-ctx.Done():
		return fmt.Errorf("kill %s: it has not ended yet: %w", n.ID, context.Cause(ctx))
	}
	n.log.Info("killed", "node", n.ID, "pid", p.pid())
	return nil
}

func (n *Node) stop(ctx context.Context) error {
	if err := n.died(); err != nil {
		return err
	}
	if !n.Running() {
		return nil
	}
	p := n.end(syscall.SIGTERM)
	select {
	case <-p.done:
	case <-ctx.Done():
		return fmt.Errorf("stop %s: still running: %w", n.ID, context.Cause(ctx))
	}
	if code := p.exitCode(); code != 0 {
		return fmt.Errorf("stop %s: exit code %d; the end of %s:\n%s", n.ID, code, n.LogFile, tail(n.LogFile))
	}
	n.log.Info("stopped", "node", n.ID)
	return nil
}

// leave waits until the process has ended by itself. A node ends with exit code
// 0 after the cluster has removed it.
func (n *Node) leave(ctx context.Context) error {
	n.mu.Lock()
	p := n.process
	n.wanted = false
	n.mu.Unlock()
	if p == nil {
		return fmt.Errorf("%s has never run", n.ID)
	}
	select {
	case <-p.done:
	case <-ctx.Done():
		return fmt.Errorf("%s has not ended: %w", n.ID, context.Cause(ctx))
	}
	if code := p.exitCode(); code != 0 {
		return fmt.Errorf("%s left with exit code %d; the end of %s:\n%s", n.ID, code, n.LogFile, tail(n.LogFile))
	}
	n.left.Store(true)
	n.log.Info("left", "node", n.ID)
	return nil
}

func (n *Node) wipe() error {
	if n.Running() {
		return fmt.Errorf("wipe %s: it is running", n.ID)
	}
	n.log.Info("wiped", "node", n.ID)
	return os.RemoveAll(n.DataDir)
}

// HasLeft reports whether the node has left the cluster.
func (n *Node) HasLeft() bool { return n.left.Load() }

// endsWithin is how long release waits for a killed process, which may hang on
// a disk that does not answer.
const endsWithin = 30 * time.Second

// release kills the process and releases everything that the node uses.
func (n *Node) release() {
	if n.Running() {
		select {
		case <-n.killWithCompanion().done:
		case <-time.After(endsWithin):
			n.log.Warn("killed, but has not ended yet", "node", n.ID, "pid", n.PID())
		}
	}
	n.client.Close()
	n.mu.Lock()
	defer n.mu.Unlock()
	n.releasePorts()
}

// releasePorts releases the reserved addresses. Call it with mu held.
func (n *Node) releasePorts() {
	for _, l := range n.held {
		l.Close()
	}
	n.held = nil
}

// LogTail returns the end of the node's log.
func (n *Node) LogTail() string { return tail(n.LogFile) }

const tailBytes = 2 << 10

// tail returns the end of a log file.
func tail(path string) string {
	b, err := os.ReadFile(path)
	if err != nil {
		return err.Error()
	}
	return string(b[max(0, len(b)-tailBytes):])
}

// dialOnly keeps a client on one node. While that is down, the client would otherwise return the status
// of another member.
func dialOnly(allowed string) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		if addr != allowed {
			return nil, fmt.Errorf("this client connects only to %s", allowed)
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
}
