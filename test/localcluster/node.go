package localcluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
	"github.com/skshohagmiah/clusterkit/test/faults/inject"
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
	// Disk is nil without [Options.OwnDisks], and Delayer without [Options.DelayableDisks].
	Disk    *inject.Disk
	Delayer *inject.Delayer

	name    string
	founder bool
	// command starts the node. Its environment consists of env and the settings of
	// this node.
	command []string
	env     []string
	// container is nil unless the node runs in one.
	container *container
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
	process *Process
	// clock is that of the process, or nil if it was never set.
	clock *inject.Clock
	// wanted is true from the start of the process until this package ends it.
	wanted bool
	// started is true after the first start.
	started bool
	// held reserves the addresses until the first start.
	held []net.Listener
}

// newNode returns node i with reserved addresses.
func (c *Cluster) newNode(i int) (*Node, error) {
	id := fmt.Sprintf("node-%d", i+1)
	n := &Node{
		ID:      id,
		LogFile: filepath.Join(c.options.Dir, id+".log"),
		name:    fmt.Sprintf("Server-%d", i+1),
		founder: i == 0,
		log:     c.options.Log,
	}
	n.others = func() []string {
		return slices.DeleteFunc(c.Endpoints(), func(addr string) bool { return addr == n.HTTPAddr })
	}
	place, err := c.place(context.Background(), i, n)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("place of %s: %w", id, err), n.release())
	}
	if err := n.configure(i, place, c.options); err != nil {
		return nil, errors.Join(err, n.release())
	}
	return n, nil
}

// configure sets the command, the addresses and the clients of node i.
func (n *Node) configure(i int, place Place, o Options) (err error) {
	n.DataDir = cmp.Or(place.DataDir, filepath.Join(o.Dir, n.ID))
	n.command = append(slices.Clone(place.Enter), o.Binary)
	n.env = slices.Concat(o.Env, place.Env)
	if o.JoinToken != "" {
		n.env = append(n.env, "JOIN_TOKEN="+o.JoinToken)
	}
	transport := &http.Transport{DisableKeepAlives: true}
	if _, err := (identity.Login{JoinToken: o.JoinToken}).Prepare(transport); err != nil {
		return err
	}
	n.operator = &http.Client{Transport: transport}
	if err := n.settle(place.Host, i, o); err != nil {
		return err
	}
	n.client, err = client.New(client.Config{Endpoints: []string{n.HTTPAddr}, JoinToken: o.JoinToken, Timeout: statusTimeout, Dial: dialOnly(n.HTTPAddr)})
	return err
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

// errPortTaken is returned when another process took an address of the node
// after it was released, but before the node used it.
var errPortTaken = errors.New("an address of the node is in use")

func (n *Node) start(ctx context.Context, start func(*exec.Cmd) error) error {
	p, err := n.launch(start)
	if err != nil {
		return err
	}
	err = poll(ctx, p.Died, func() error { return n.probe(ctx, "/livez") })
	if err == nil {
		return nil
	}
	if died := n.died(); died != nil {
		if strings.Contains(n.LogTail(), "address already in use") {
			return fmt.Errorf("%w: %w", errPortTaken, died)
		}
		return died
	}
	return fmt.Errorf("start %s: not live: %w", n.ID, err)
}

// launch starts the node's process.
func (n *Node) launch(start func(*exec.Cmd) error) (*Process, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process.Running() {
		return nil, fmt.Errorf("%s is running already", n.ID)
	}
	n.releasePorts()
	n.clock = nil
	p, err := startProcess(n.command, n.environment(), n.LogFile, start)
	if err != nil {
		return nil, fmt.Errorf("start %s: %w", n.ID, err)
	}
	n.process = p
	n.wanted = true
	n.started = true
	n.log.Info("started", "node", n.ID, "pid", p.PID())
	return p, nil
}

// refusedWithin is how long a node may run that the cluster must refuse.
const refusedWithin = 20 * time.Second

// startRefused starts a node that must fail, and returns the end of its log.
func (n *Node) startRefused(ctx context.Context) (log string, err error) {
	if _, err := n.launch((*exec.Cmd).Start); err != nil {
		return "", err
	}
	p := n.expectEnd()
	ctx, cancel := context.WithTimeout(ctx, refusedWithin)
	defer cancel()
	if p.Wait(ctx) != nil || p.cmd.ProcessState.Success() {
		return "", fmt.Errorf("%s was not refused: see %s", n.ID, n.LogFile)
	}
	return strings.TrimSpace(n.LogTail()), nil
}

// Answers reports whether a process answers at the node's HTTP address, also one that this
// package has not started.
func (n *Node) Answers(ctx context.Context) bool { return n.probe(ctx, "/livez") == nil }

// PID returns the process ID of the node, 0 if it is not running.
func (n *Node) PID() int {
	if p := n.current(); p.Running() {
		return p.PID()
	}
	return 0
}

// Running reports whether the node's process runs.
func (n *Node) Running() bool { return n.current().Running() }

func (n *Node) current() *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.process
}

// died returns an error if the process has ended by itself.
func (n *Node) died() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.wanted || n.process.Running() {
		return nil
	}
	return fmt.Errorf("%s ended by itself with %s", n.ID, n.process.outcome())
}

// watch waits until the running process ends by itself, or ctx ends. If the
// process ends, watch logs that, with a command that starts it again.
func (n *Node) watch(ctx context.Context) {
	p := n.current()
	if p == nil {
		return
	}
	if p.Wait(ctx) != nil && p.Running() {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.process == p && n.wanted {
		n.wanted = false
		n.log.Warn("ended by itself", "node", n.ID, "pid", p.PID(), "state", p.cmd.ProcessState.String(), "log", n.LogFile, "again", n.commandLine())
	}
}

// send sends a signal that does not end the process.
func (n *Node) send(s syscall.Signal) error {
	p := n.current()
	if !p.Running() {
		return fmt.Errorf("%s to %s: it is not running", s, n.ID)
	}
	n.log.Info(s.String(), "node", n.ID)
	return n.signal(p, s)
}

// signal sends a signal to a process of the node, or to its container. It waits until SIGSTOP
// has taken effect.
func (n *Node) signal(p *Process, s syscall.Signal) error {
	if n.container != nil {
		return n.container.docker(signalCommands[s])
	}
	p.Signal(s)
	if s == syscall.SIGSTOP {
		AwaitStop(p.PID())
	}
	return nil
}

// expectEnd records that the end of the process is no failure, and returns the process.
func (n *Node) expectEnd() *Process {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.wanted = false
	return n.process
}

func (n *Node) kill(ctx context.Context) error {
	if err := n.died(); err != nil {
		return err
	}
	if !n.Running() {
		return fmt.Errorf("kill %s: it is not running", n.ID)
	}
	p := n.expectEnd()
	if err := n.signal(p, syscall.SIGKILL); err != nil {
		return err
	}
	if err := p.Wait(ctx); err != nil {
		return fmt.Errorf("kill %s: %w", n.ID, err)
	}
	n.log.Info("killed", "node", n.ID, "pid", p.PID())
	return nil
}

func (n *Node) stop(ctx context.Context) error {
	if err := n.died(); err != nil {
		return err
	}
	if !n.Running() {
		return nil
	}
	p := n.expectEnd()
	if err := n.signal(p, syscall.SIGTERM); err != nil {
		return err
	}
	if err := p.WaitSuccess(ctx); err != nil {
		return fmt.Errorf("stop %s: %w", n.ID, err)
	}
	n.log.Info("stopped", "node", n.ID)
	return nil
}

// HasLeft reports whether the node has left the cluster.
func (n *Node) HasLeft() bool { return n.left.Load() }

// release kills the process and releases everything that the node uses.
func (n *Node) release() error {
	var errs []error
	if n.Running() {
		errs = append(errs, n.killWithCompanion())
	}
	if n.client != nil {
		n.client.Close()
	}
	if n.Delayer != nil {
		errs = append(errs, n.Delayer.Close())
	}
	if n.Disk != nil {
		errs = append(errs, n.Disk.Close())
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	n.releasePorts()
	return errors.Join(errs...)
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
