package peer

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

const (
	// redialAfter is how long calls get the error of a dial that has failed.
	redialAfter = 10 * time.Millisecond
	// recheckAfter is the same for [errUnsupported]. The node may restart with a server at any time.
	recheckAfter = 2 * time.Second
)

// errUnsupported is returned if the other node has no [SharedServer]. That is so for an application without
// a DB, and for one whose own HTTP server does not pass [SharedPath] on.
var errUnsupported = errors.New("the node accepts no calls on a shared connection")

// pool keeps one connection to each node. Its methods may be called concurrently.
type pool struct {
	dial DialFunc
	// running ends with Close. serving counts the goroutines of the connections.
	running context.Context
	stop    context.CancelFunc
	serving sync.WaitGroup

	mu sync.Mutex
	// attempts has the latest one for each address.
	attempts map[string]*attempt
}

// attempt is one dial. All calls to the address share its result, which is set before done is closed.
type attempt struct {
	done chan struct{}
	conn *sharedConn
	err  error
	// retryAt is when the next attempt may follow an error.
	retryAt time.Time
}

// newPool returns a pool that opens its connections with dial.
func newPool(dial DialFunc) *pool {
	p := &pool{dial: dial, attempts: map[string]*attempt{}}
	p.running, p.stop = context.WithCancel(context.Background())
	return p
}

// connTo returns the connection to an address, and waits for a dial if necessary.
func (p *pool) connTo(ctx context.Context, addr string) (*sharedConn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	a, err := p.currentAttempt(addr)
	if err != nil {
		return nil, err
	}
	select {
	case <-a.done:
		return a.conn, a.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// currentAttempt returns the latest attempt for an address. It begins a new one if that is outdated.
func (p *pool) currentAttempt(addr string) (*attempt, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.running.Err() != nil {
		return nil, errClosed
	}
	if latest := p.attempts[addr]; latest != nil && !latest.isOutdated() {
		return latest, nil
	}
	a := &attempt{done: make(chan struct{})}
	p.attempts[addr] = a
	p.serving.Go(func() { p.connect(addr, a) })
	return a, nil
}

func (a *attempt) isOutdated() bool {
	select {
	case <-a.done:
	default:
		return false
	}
	if a.err != nil {
		return !time.Now().Before(a.retryAt)
	}
	return !a.conn.isOpen()
}

// connect makes an attempt, and serves its connection.
func (p *pool) connect(addr string, a *attempt) {
	a.conn, a.err = p.open(addr)
	a.retryAt = time.Now().Add(redialAfter)
	if errors.Is(a.err, errUnsupported) {
		a.retryAt = time.Now().Add(recheckAfter)
	}
	close(a.done)
	if a.err != nil {
		return
	}
	keepOpen := context.AfterFunc(p.running, a.conn.link.close)
	defer keepOpen()
	a.conn.run()
}

// open dials an address, and makes the handshake.
func (p *pool) open(addr string) (*sharedConn, error) {
	ctx, cancel := context.WithTimeout(p.running, httpkit.UpgradeTimeout)
	defer cancel()
	socket, err := p.dial(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	if _, err := sharedProtocol.Open(ctx, socket, addr, nil); err != nil {
		socket.Close()
		if refusal, ok := errors.AsType[*httpkit.UpgradeRefusal](err); ok && strings.HasPrefix(refusal.Status, "404") {
			return nil, errUnsupported
		}
		return nil, err
	}
	return newSharedConn(newLink(socket)), nil
}

// close closes the connections, which ends their calls. Later calls fail.
func (p *pool) close() {
	p.mu.Lock()
	p.stop()
	p.mu.Unlock()
	p.serving.Wait()
}
