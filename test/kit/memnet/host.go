package memnet

import (
	"context"
	"fmt"
	"net"
	"os"
	"strconv"
	"sync"
	"syscall"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// Host is a machine on the network, from the start of its process to its end. It implements
// the Network of clusterkit's options.
type Host struct {
	network *Network
	name    string

	// down is set when the process has ended. off is set if the machine has lost its power too.
	down, off bool
	listeners map[int]*listener
	conns     map[*conn]struct{}
	// nextPort is where the search for a free port starts.
	nextPort int
}

// firstFreePort is the first port for listeners that ask for any free port.
const firstFreePort = 49152

// Attach returns a new host with this name. It replaces one that is down.
func (n *Network) Attach(name string) *Host {
	h := &Host{
		network:   n,
		name:      name,
		nextPort:  firstFreePort,
		listeners: make(map[int]*listener),
		conns:     make(map[*conn]struct{}),
	}
	n.change(func() {
		n.hosts[name] = h
		delete(n.paused, name)
	})
	return h
}

// Kill ends the host like the end of its process: its connections break, and its listeners
// are gone.
func (h *Host) Kill() { h.network.change(h.end) }

// PowerOff is like Kill, but the other hosts notice nothing until a new host has the name.
func (h *Host) PowerOff() {
	h.network.change(func() {
		h.off = true
		h.end()
	})
}

// end is called with the lock held.
func (h *Host) end() {
	h.down = true
	for _, l := range h.listeners {
		l.shut()
	}
	for c := range h.conns {
		c.reset()
	}
}

// Listen listens on a port of this host. It ignores the host in the address.
func (h *Host) Listen(network, address string) (net.Listener, error) {
	h.network.mu.Lock()
	defer h.network.mu.Unlock()
	port, err := portOf(address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Err: err}
	}
	for port == 0 {
		if h.listeners[h.nextPort] == nil {
			port = h.nextPort
		}
		h.nextPort++
	}
	l := &listener{host: h, address: addr{h.name, port}, changed: sync.NewCond(&h.network.mu)}
	switch {
	case h.down:
		err = syscall.ENETDOWN
	case h.listeners[port] != nil:
		err = syscall.EADDRINUSE
	}
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: l.address, Err: os.NewSyscallError("bind", err)}
	}
	h.listeners[port] = l
	h.network.changed.Broadcast()
	return l, nil
}

// DialContext connects to a port of a host. It waits while either direction is cut, and
// fails immediately if nothing listens on the port.
func (h *Host) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	name, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	port, err := portOf(address)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	if name == "localhost" || net.ParseIP(name).IsLoopback() {
		name = h.name
	}
	c, err := h.dial(ctx, name, port)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Addr: addr{name, port}, Err: err}
	}
	return c, nil
}

// dial takes one round trip, and then connects as soon as packets get through.
func (h *Host) dial(ctx context.Context, name string, port int) (net.Conn, error) {
	n := h.network
	there := way{from: h.name, to: name}
	for _, w := range []way{there, there.back()} {
		if err := n.travel(ctx, w); err != nil {
			return nil, err
		}
	}
	defer context.AfterFunc(ctx, n.wakeDials)()
	n.mu.Lock()
	defer n.mu.Unlock()
	h.repeatDial(ctx, there)
	for {
		target := n.hosts[name]
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case h.down:
			return nil, os.NewSyscallError("connect", syscall.ENETDOWN)
		case target == nil:
			return nil, &net.DNSError{Err: "no such host", Name: name, IsNotFound: true}
		case n.dropped(there, name) || n.dropped(there.back(), name) || n.paused[h.name]:
			n.changed.Wait()
		case target.listeners[port] == nil:
			return nil, os.NewSyscallError("connect", syscall.ECONNREFUSED)
		default:
			local := addr{h.name, h.nextPort}
			h.nextPort++
			return target.listeners[port].connect(h, local), nil
		}
	}
}

// travel waits for as long as one packet takes on a way.
func (n *Network) travel(ctx context.Context, w way) error {
	n.mu.Lock()
	arrival := n.arrival(w)
	n.mu.Unlock()
	if isDue(arrival) {
		return nil
	}
	return sleep.For(ctx, time.Until(arrival))
}

func (n *Network) wakeDials() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.changed.Broadcast()
}

// addr is a port of a host.
type addr struct {
	host string
	port int
}

func (addr) Network() string  { return "tcp" }
func (a addr) String() string { return net.JoinHostPort(a.host, strconv.Itoa(a.port)) }

func portOf(address string) (int, error) {
	_, port, err := net.SplitHostPort(address)
	if err != nil {
		return 0, err
	}
	number, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return 0, fmt.Errorf("%q has no numeric port", address)
	}
	return int(number), nil
}
