package clusterkit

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

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/links"
	"github.com/skshohagmiah/clusterkit/clusterkit/internal/raftnode"
	"github.com/skshohagmiah/clusterkit/internal/base/connlimit"
)

// ports are what a started node listens on.
type ports struct {
	streams *raftnode.Streams
	client  *raftnode.Client
	control *http.Server
	// api and apiListener are nil where the application serves the HTTP API.
	api         *http.Server
	apiListener net.Listener
	// raft is nil until Raft runs.
	raft *raftnode.Transport
	wg   sync.WaitGroup
}

const (
	readHeaderTimeout = 5 * time.Second
	idleTimeout       = 2 * time.Minute
	drainTimeout      = time.Second
)

// listen opens the ports. Nothing is answered yet.
func listen(ck *ClusterKit) (*ports, error) {
	raftListener, err := listenOn(ck.network, "RaftAddr", ck.opts.RaftAddr)
	if err != nil {
		return nil, err
	}
	p := &ports{}
	httpAddr := ck.opts.HTTPAddr
	if !ck.opts.ExternalHTTP {
		if p.apiListener, err = listenOn(ck.network, "HTTPAddr", ck.opts.HTTPAddr); err != nil {
			return nil, errors.Join(err, raftListener.Close())
		}
		httpAddr = p.apiListener.Addr().String()
	}
	ck.setAddresses(raftListener.Addr().String(), httpAddr)
	if ck.identity != nil {
		raftListener = ck.identity.Members(raftListener)
	}
	p.streams = raftnode.NewStreams(anyNode{ck}, raftListener, connlimit.New(connlimit.PerPort()), ck.serverID(), ck.self.Load().RaftAddr, ck.greetingName, ck.addressBook.Forget)
	p.client = raftnode.NewClient(p.streams)
	return p, nil
}

func listenOn(network Network, field, addr string) (net.Listener, error) {
	l, err := network.Listen("tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("%w %s: %w: choose an address of this machine and a free port", ErrOptions, field, err)
	}
	return l, nil
}

// transport returns Raft's transport, which already receives.
func (p *ports) transport(ck *ClusterKit, log hclog.Logger) *raftnode.Transport {
	replicates := func(id raft.ServerID, term uint64) bool {
		r := ck.addressBook.Raft.Load()
		return r != nil && r.State() == raft.Leader && r.CurrentTerm() == term &&
			slices.ContainsFunc(r.GetConfiguration().Configuration().Servers, func(s raft.Server) bool { return s.ID == id })
	}
	term := func() uint64 {
		if r := ck.addressBook.Raft.Load(); r != nil {
			return r.CurrentTerm()
		}
		return 0
	}
	p.raft = raftnode.NewTransport(p.streams, ck.store, ck.addressBook, ck.voteGate, replicates, term, log)
	p.wg.Go(p.raft.Serve)
	return p.raft
}

// serve answers on both ports.
func (p *ports) serve(ck *ClusterKit) {
	control := controlHandler(ck.controller, ck.process, ck.handleAnnouncement, ck.processEnded)
	control.Handle("POST "+links.Path, ck.links)
	control.HandleFunc("POST "+pathEvidence, ck.serveEvidence)
	p.control = &http.Server{Handler: control, ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: idleTimeout}
	p.control.ErrorLog = slog.NewLogLogger(ck.log.Handler(), slog.LevelWarn)
	p.wg.Go(func() { _ = p.control.Serve(p.streams.Requests()) })
	if p.apiListener == nil {
		return
	}
	p.api = &http.Server{
		Handler: ck.Handler(), ReadHeaderTimeout: readHeaderTimeout, IdleTimeout: idleTimeout,
		ConnState: connlimit.New(connlimit.PerPort()).ConnState,
		ErrorLog:  p.control.ErrorLog,
	}
	l := ck.SecureHTTP(p.api, p.apiListener)
	p.wg.Go(func() { _ = p.api.Serve(l) })
}

// sever ends every connection at once.
func (p *ports) sever() {
	p.streams.Close()
	if p.api != nil {
		_ = p.api.Close()
	} else if p.apiListener != nil {
		_ = p.apiListener.Close()
	}
}

// close ends every connection; requests to the HTTP API get a moment to end.
func (p *ports) close() {
	if p.api != nil {
		ctx, cancel := context.WithTimeout(context.Background(), drainTimeout)
		if p.api.Shutdown(ctx) != nil {
			_ = p.api.Close()
		}
		cancel()
	} else if p.apiListener != nil {
		_ = p.apiListener.Close()
	}
	p.streams.Close()
	if p.control != nil {
		_ = p.control.Close()
	}
	p.client.Close()
	p.wg.Wait()
}
