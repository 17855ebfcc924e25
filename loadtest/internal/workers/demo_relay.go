package workers

import (
	"net"
	"sync"
)

// relay passes TCP connections on to a target. It stands for a load balancer in front of the
// servers, or for the network between them.
type relay struct {
	listener net.Listener
	running  sync.WaitGroup

	mu     sync.Mutex
	target string
	// stalled makes the relay drop all bytes. No connection may go on after that.
	stalled bool
	closed  bool
	conns   map[net.Conn]bool
}

func newRelay(addr, target string) (*relay, error) {
	listener, err := net.Listen("tcp", addr)
	if err != nil {
		return nil, err
	}
	r := &relay{listener: listener, target: target, conns: map[net.Conn]bool{}}
	r.running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			r.running.Go(func() { r.serve(conn) })
		}
	})
	return r, nil
}

func (r *relay) addr() string { return r.listener.Addr().String() }

func (r *relay) serve(client net.Conn) {
	defer client.Close()
	r.mu.Lock()
	target := r.target
	r.mu.Unlock()
	server, err := net.Dial("tcp", target)
	if err != nil {
		return
	}
	defer server.Close()
	if !r.register(client) {
		return
	}
	defer r.unregister(client)
	r.running.Go(func() {
		r.pass(server, client)
		server.Close()
	})
	r.pass(client, server)
}

// register records a connection, unless the relay is closed.
func (r *relay) register(client net.Conn) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.conns[client] = true
	return !r.closed
}

func (r *relay) unregister(client net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.conns, client)
}

// pass copies bytes until one side ends. Once it has dropped some, it drops the rest.
func (r *relay) pass(to, from net.Conn) {
	buffer := make([]byte, 32<<10)
	dropping := false
	for {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		r.mu.Lock()
		dropping = dropping || r.stalled
		r.mu.Unlock()
		if dropping {
			continue
		}
		if _, err := to.Write(buffer[:n]); err != nil {
			return
		}
	}
}

// redirect sends new connections to another target.
func (r *relay) redirect(target string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.target = target
}

// stall keeps the connections open, but lets nothing through.
func (r *relay) stall() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stalled = true
}

// reset ends a stall, and closes all connections.
func (r *relay) reset() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for conn := range r.conns {
		conn.Close()
	}
	r.stalled = false
}

func (r *relay) close() {
	r.listener.Close()
	r.mu.Lock()
	r.closed = true
	r.mu.Unlock()
	r.reset()
	r.running.Wait()
}
