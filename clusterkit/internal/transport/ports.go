package transport

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/local"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
	"github.com/skshohagmiah/clusterkit/internal/connlimit"
	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/identity"
)

// Ports are what a node listens on. Its exported fields are nil until the start has set them.
type Ports struct {
	*local.Node
	Dialer *Dialer

	// Streams has the connections of the Raft port. Client makes the control calls on them, and
	// Control serves them.
	Streams *raftnode.Streams
	Client  *raftnode.Client
	Control *http.Server
	// Transport is that of Raft.
	Transport *raftnode.Transport

	// api and apiListener are nil where the application serves the HTTP API.
	api         *http.Server
	apiListener net.Listener
	wg          sync.WaitGroup
}

const (
	readHeaderTimeout = 5 * time.Second
	idleTimeout       = 2 * time.Minute
	drainTimeout      = time.Second
)

// Listen opens the ports, and lets the node advertise their numbers. Nothing is answered yet.
func (p *Ports) Listen(raftAddr, httpAddr string, callee raftnode.Callee) error {
	raftListener, err := listenOn(p.Dialer.Network, "RaftAddr", raftAddr)
	if err != nil {
		return err
	}
	if !p.Dialer.ExternalHTTP {
		if p.apiListener, err = listenOn(p.Dialer.Network, "HTTPAddr", httpAddr); err != nil {
			return errors.Join(err, raftListener.Close())
		}
		httpAddr = p.apiListener.Addr().String()
	}
	self := *p.Configured()
	self.RaftAddr = withPortOf(self.RaftAddr, raftListener.Addr().String())
	self.IP = withPortOf(self.IP, httpAddr)
	p.Configure(self)

	if p.Dialer.Keyring != nil {
		raftListener = p.Dialer.Keyring.Members(raftListener)
	}
	p.Streams = raftnode.NewStreams(DialFunc(p.Dialer.DialAny), raftListener, connlimit.New(connlimit.PerPort()), p.ServerID(), self.RaftAddr, p.GreetingName, p.AddressBook.Forget, callee)
	p.Client = raftnode.NewClient(p.Streams)
	return nil
}

// withPortOf returns the host of one address with the port of another.
func withPortOf(advertised, listening string) string {
	host, _, _ := net.SplitHostPort(advertised)
	_, port, _ := net.SplitHostPort(listening)
	return net.JoinHostPort(host, port)
}

func listenOn(network Network, field, addr string) (net.Listener, error) {
	l, err := network.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w: choose an address of this machine and a free port", fault.ErrOptions, field, err)
	}
	return l, nil
}

// StartTransport returns Raft's transport, which already receives.
func (p *Ports) StartTransport(voteGate *raftnode.VoteGate, log hclog.Logger) *raftnode.Transport {
	replicates := func(id raft.ServerID, term uint64) bool {
		r := p.Raft()
		return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term &&
			slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
	}
	term := func() uint64 {
		if r := p.Raft(); r != nil {
			return r.CurrentTerm()
		}
		return 0
	}
	p.Transport = raftnode.NewTransport(p.Streams, p.RaftStore, p.AddressBook, voteGate, replicates, term, log)
	p.wg.Go(p.Transport.Serve)
	return p.Transport
}

// Serve answers on both ports.
func (p *Ports) Serve(control, api http.Handler) {
	p.Control = &http.Server{Handler: control, ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: idleTimeout}
	p.Control.ErrorLog = slog.NewLogLogger(p.Log.Handler(), slog.LevelWarn)
	p.wg.Go(func() { _ = p.Control.Serve(p.Streams.Requests()) })
	if p.apiListener == nil {
		return
	}
	p.api = &http.Server{
		Handler: api, ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: idleTimeout,
		ConnState: connlimit.New(connlimit.PerPort()).ConnState,
		ErrorLog:  p.Control.ErrorLog,
	}
	l := p.SecureHTTP(p.api, p.apiListener)
	p.wg.Go(func() { _ = p.api.Serve(l) })
}

// SecureHTTP is clusterkit.ClusterKit.SecureHTTP.
func (p *Ports) SecureHTTP(s *http.Server, l net.Listener) net.Listener {
	if p.Dialer.Keyring == nil {
		return l
	}
	inner := s.ConnContext
	s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		if inner != nil {
			ctx = inner(ctx, c)
		}
		return identity.Remember(ctx, c)
	}
	if s.Handler != nil {
		s.Handler = p.Dialer.Keyring.Renew(s.Handler)
	}
	return p.Dialer.Keyring.Port(l)
}

// processTimeout limits the request for the ID of a node's process.
const processTimeout = time.Second

// StillRunning reports whether the node responds, and still runs the same process as in
// n.
func (p *Ports) StillRunning(ctx context.Context, n *topology.Node) bool {
	ctx, cancel := context.WithTimeout(ctx, processTimeout)
	defer cancel()
	process, err := raftnode.ProcessAt(ctx, p.Client, n.RaftID, n.RaftAddr)
	return err == nil && process == n.Process
}

// Sever ends every connection at once.
func (p *Ports) Sever() {
	if p.Streams == nil {
		return
	}
	p.Streams.Close()
	p.SeverHTTP()
}

// StopAccepting closes the HTTP port and its idle connections. Running requests continue.
func (p *Ports) StopAccepting() {
	if p.api != nil {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = p.api.Shutdown(ended) // it only reports the running requests
	}
}

// SeverHTTP ends every connection of the HTTP port at once.
func (p *Ports) SeverHTTP() {
	if p.api != nil {
		_ = p.api.Close()
	} else if p.apiListener != nil {
		_ = p.apiListener.Close()
	}
}

// Close ends every connection; requests to the HTTP API get a moment to end.
func (p *Ports) Close(ctx context.Context) {
	if p.Streams == nil {
		return
	}
	if p.api != nil {
		timeout := drainTimeout
		if deadline, ok := ctx.Deadline(); ok {
			timeout = min(timeout, time.Until(deadline)/2) // the rest of the stop needs time too
		}
		ctx, cancel := context.WithTimeout(ctx, timeout)
		_ = p.api.Shutdown(ctx) // what is left is severed
		cancel()
	}
	p.SeverHTTP()
	p.Streams.Close()
	if p.Control != nil {
		_ = p.Control.Close()
	}
	p.Client.Close()
	p.wg.Wait()
}
