package kvstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/logqueue"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// Store is a [Node] with all that it needs to run inside an application: its ClusterKit, its
// ports and a client. Its methods may be called concurrently.
type Store struct {
	ck      *clusterkit.ClusterKit
	node    *Node
	client  *client.Client
	options Options

	// mu orders the start and the stop.
	mu        sync.Mutex
	listeners Listeners
	started   bool
	closing   bool
	// local is the address of the HTTP listener. It is nil while the store does not serve.
	local atomic.Pointer[string]

	watching sync.WaitGroup
	// stopped is closed when the first stop has ended, and stopErr is then its result.
	stopOnce sync.Once
	stopped  chan struct{}
	stopErr  error
	// endClient is called when the client can no longer succeed.
	endClient context.CancelFunc
}

// Start is [New] and then [Store.Start]. The context limits only the start. The store runs until
// [Store.Close].
func Start(ctx context.Context, control clusterkit.Options, o Options) (*Store, error) {
	s, err := create(ctx, control, o)
	if err != nil {
		return nil, err
	}
	if err := s.Start(ctx); err != nil {
		return nil, err
	}
	return s, nil
}

// New sets every option that the store needs, and opens the data. The store serves nothing until
// [Store.Start]. Always close it, even if it was never started.
//
// Only DataDir is required, in either of the options. Without a JoinAddr, the node is called
// "node-1" and begins a cluster that grows: see [clusterkit.Options.Grow]. HTTPAddr defaults to
// 127.0.0.1:8080, and RaftAddr to 127.0.0.1:9001. Port 0 selects a free port.
//
// Without a Token, clients need no credentials, and addresses other than loopback are refused
// unless Insecure is set. With a Token, clients need credentials unless Anonymous is set.
func New(control clusterkit.Options, o Options) (*Store, error) {
	return create(context.Background(), control, o)
}

func create(ctx context.Context, control clusterkit.Options, o Options) (s *Store, err error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	control = withDefaults(control)
	if err := checkStore(control, o); err != nil {
		return nil, err
	}
	var chosen Listeners
	defer func() {
		if err != nil {
			chosen.close()
		}
	}()
	for _, p := range ports(&control, &o, &chosen) {
		if err := p.choose(control); err != nil {
			return nil, err
		}
	}
	ck, err := clusterkit.NewClusterKit(ControlOptions(control, o))
	if err != nil {
		return nil, err
	}
	s, err = Attach(ctx, ck, o)
	if err != nil {
		return nil, errors.Join(err, ck.Stop())
	}
	s.listeners = chosen
	s.node.followWarnings(ck.Warnings)
	s.watching.Go(s.resignIfFailed)
	return s, nil
}

// resignIfFailed stops the ClusterKit when the disk fails. The application may run on, and its
// session would keep the other nodes from taking over.
func (s *Store) resignIfFailed() {
	select {
	case <-s.node.Failed():
		_ = s.ck.Stop() // Close returns the error
	case <-s.ck.Done():
	}
}

// Attach is [New] for a ClusterKit that the caller has created with [ControlOptions], and has
// not started. The store owns it, unless Attach returns an error. The caller reports the
// warnings of the ClusterKit, and ends the program if the disk fails. The context can interrupt
// the conversion of data from release 0.0.1, and has no effect on the open store.
func Attach(ctx context.Context, ck *clusterkit.ClusterKit, o Options) (*Store, error) {
	control := ck.Options()
	if err := checkStore(control, o); err != nil {
		return nil, err
	}
	o.Anonymous = o.Anonymous || control.Token == ""
	o.Logger = cmp.Or(o.Logger, control.Logger)
	if o.Registerer == nil {
		o.Registerer = control.Registerer
	}
	s := &Store{ck: ck, options: o, stopped: make(chan struct{})}
	lifetime, endClient := context.WithCancel(context.Background())
	s.endClient = endClient
	var err error
	s.client, err = client.New(client.Config{
		Endpoints:   []string{ck.Self().IP},
		Dial:        s.dial,
		ShouldRetry: func(client.Retry) bool { return lifetime.Err() == nil },
		Lifetime:    lifetime,
	})
	if err != nil {
		return nil, err
	}
	s.node, err = openContext(ctx, ck, o)
	if err != nil {
		endClient()
		s.client.Close()
		return nil, err
	}
	return s, nil
}

// Client returns a client with all rights, which only this process can use. It connects as this
// node, so it needs no credentials and follows [clusterkit.ClusterKit.SetToken]. It works from
// [Store.Start] until [Store.Close], which closes it and ends the contexts of its locks.
func (s *Store) Client() *client.Client { return s.client }

// ClusterKit returns the control plane of this node.
func (s *Store) ClusterKit() *clusterkit.ClusterKit { return s.ck }

// Node returns the node, for its settings and warnings. The store serves and closes it.
func (s *Store) Node() *Node { return s.node }

// Now returns the time of day of most nodes, or that of this machine until the node has started.
// Unlike [time.Now], it follows a test of package kvtest that moves the time.
func (s *Store) Now() time.Time {
	if now := s.node.core.Engine.TimeOfDay(); !now.IsZero() {
		return now
	}
	return s.ck.Options().Machine.Clocks().Read().Wall
}

// HandleFunc adds a route of the application to the HTTP port of the node. The pattern is one of
// [http.ServeMux]. Call it before [Store.Start]. It panics if the path belongs to the store, such
// as /v1/ and /metrics; a pattern with wildcards never gets these requests.
//
// The store asks for no credentials on these routes, even with a Token: the handler decides what
// each client may do. Changes that a browser sends for a page of another site are refused, except
// from [clusterkit.Options.TrustedOrigins].
//
// A proxy in front of that port also publishes the keys and the cluster API. Give it [Store.Routes].
func (s *Store) HandleFunc(pattern string, handler http.HandlerFunc) {
	s.node.application.handle(pattern, handler)
}

// Routes returns a handler with the routes of [Store.HandleFunc], and none of the store. Serve it on
// a port of its own, for a proxy or for the clients of the application. [Store.Close] waits for its
// running requests too, and it answers later ones with status 503.
func (s *Store) Routes() http.Handler { return s.node.recoverPanics(s.node.application) }

// Start listens, starts the node, and waits until requests work. Like
// [clusterkit.ClusterKit.Start], it returns nil after a few seconds if other nodes are missing, and
// the node continues in the background. The context limits only the start. If the start fails,
// the store is closed.
func (s *Store) Start(ctx context.Context) error {
	return s.start(ctx, Listeners{}, s.ck.Start)
}

// Serve is like [Store.Start], on listeners that the caller has opened and the store closes. Like
// [clusterkit.ClusterKit.StartInBackground], it does not wait for other nodes.
func (s *Store) Serve(ctx context.Context, l Listeners) error {
	return s.start(ctx, l, s.ck.StartInBackground)
}

var errStarted = errors.New("the store is already started")

func (s *Store) start(ctx context.Context, given Listeners, startControl func() error) error {
	err := s.listen(given)
	if errors.Is(err, errStarted) {
		return err
	}
	if err == nil {
		interrupt := context.AfterFunc(ctx, func() { _ = s.ck.Stop() }) // Close returns the error
		if err = startControl(); err == nil {
			err = s.ck.Err()
		}
		if !interrupt() && (err == nil || errors.Is(err, clusterkit.ErrStopped)) {
			err = ctx.Err()
		}
	}
	if err != nil {
		return errors.Join(err, s.Close())
	}
	return nil
}

// listen opens the ports that are not open yet, and serves all of them.
func (s *Store) listen(given Listeners) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.closing:
		given.close()
		return clusterkit.ErrStopped
	case s.started:
		given.close()
		return errStarted
	case given != Listeners{}:
		s.listeners.close()
		s.listeners = given
	}
	control := s.ck.Options()
	for _, p := range ports(&control, &s.options, &s.listeners) {
		if err := p.listen(control); err != nil {
			return err
		}
	}
	s.started = true
	s.node.ServeHTTP(s.listeners.HTTP)
	if s.listeners.Redis != nil {
		s.node.ServeRedis(s.listeners.Redis)
	}
	if s.listeners.RedisCluster != nil {
		s.node.ServeRedisCluster(s.listeners.RedisCluster)
	}
	s.local.Store(new(s.listeners.HTTP.Addr().String()))
	return nil
}

// dial connects the client of this process. It reaches this node at its listener, because the
// advertised address may work only for other machines. It connects nowhere while the store does
// not serve, because another program may then have the port.
func (s *Store) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	local := s.local.Load()
	if local == nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("the store does not run: use its client between Store.Start and Store.Close")}
	}
	if addr == s.ck.Self().IP {
		addr = *local
	}
	return s.ck.DialContext(ctx, network, addr)
}

// Wait blocks until the context ends, and then returns the result of [Store.Close]. It also
// returns when the store was closed, and when the node cannot continue: for example, with
// [clusterkit.ErrLeft] after it was removed from the cluster.
//
// If the disk has failed, Wait returns at once and does not call Close, which may hang on that
// disk. The program should then end.
func (s *Store) Wait(ctx context.Context) error {
	var cause error
	select {
	case <-ctx.Done():
	case <-s.node.Failed():
	case <-s.ck.Done():
		cause = s.ck.Err()
		if errors.Is(cause, clusterkit.ErrStopped) {
			cause = nil
		}
	case err := <-s.node.Served():
		s.mu.Lock()
		if !s.closing {
			cause = fmt.Errorf("a port of the store has failed: %w", err)
		}
		s.mu.Unlock()
	}
	if err := s.node.Failure(); err != nil {
		logqueue.Of(s.node.log).FlushBriefly()
		return err
	}
	return errors.Join(cause, s.Close())
}

// closeTimeout is how long [Store.Close] waits for the requests of the application's routes.
const closeTimeout = 10 * time.Second

// Close is [Store.Shutdown] without a deadline, except that it cancels the requests of the application's
// routes after ten seconds. That is no error if their handlers then return. It may be called again.
func (s *Store) Close() error {
	s.stopOnce.Do(func() {
		requests, cancel := context.WithTimeout(context.Background(), closeTimeout)
		defer cancel()
		_ = s.stop(context.Background(), requests)
	})
	<-s.stopped
	return s.stopErr
}

// Shutdown hands the partitions over to other nodes, lets the running requests of the application's
// routes finish, and stops the node and its ClusterKit. Requests of the store's own clients get two
// seconds, and large ones up to 24.
//
// Shortly before the context ends, Shutdown cancels the requests that are left, and returns an error.
// The store may then still be closing its files, for which [Store.Close] waits.
func (s *Store) Shutdown(ctx context.Context) error {
	canceled := make(chan error, 1)
	go func() {
		defer close(canceled)
		s.stopOnce.Do(func() { canceled <- s.stop(ctx, ctx) })
	}()
	select {
	case <-s.stopped:
		return errors.Join(<-canceled, s.stopErr)
	case <-ctx.Done():
		return fmt.Errorf("the store is still stopping: %w", ctx.Err())
	}
}

// stop sets stopErr, and returns the error about canceled requests. ctx shortens all waits, and
// requests limits that for the application's routes.
func (s *Store) stop(ctx, requests context.Context) (canceled error) {
	defer close(s.stopped)
	s.mu.Lock()
	s.closing = true
	started := s.started
	s.mu.Unlock()
	if started && s.ck.Err() == nil && s.node.Failure() == nil {
		s.node.drain(ctx)
	}
	canceled = s.node.application.stop(requests)
	running := s.node.application.requests.Wait(requests)
	s.local.Store(nil)
	s.endClient()
	err := s.node.close(ctx)
	s.client.Close()
	s.listeners.close()
	s.stopErr = errors.Join(running, err, s.ck.Stop()) // last, because it unlocks the directory
	s.watching.Wait()
	return canceled
}
