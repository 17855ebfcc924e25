package links

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"
)

// Dialer opens the connections of a node, and can replace them after an outage of the network.
//
// TCP repeats a dropped packet at intervals that double. After an outage of half a minute, a
// connection or a dial can thus stay silent for another half minute, while a new one works at once.
type Dialer struct {
	dial func(ctx context.Context, network, address string) (net.Conn, error)

	mu sync.Mutex
	// uses has the open connections and the pending dials.
	uses map[*use]struct{}
	// troubled has the addresses of the dials that have failed or were slow since takeTroubled.
	troubled map[string]struct{}
}

// use is a connection or a pending dial.
type use struct {
	address string
	began   time.Time
	abort   func()
}

// NewDialer returns a dialer that opens its connections with dial.
func NewDialer(dial func(ctx context.Context, network, address string) (net.Conn, error)) *Dialer {
	return &Dialer{dial: dial, uses: map[*use]struct{}{}, troubled: map[string]struct{}{}}
}

var errRedial = errors.New("the network is back")

// DialContext is like [net.Dialer.DialContext].
func (d *Dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	for {
		conn, err := d.dialOnce(ctx, network, address)
		if err == nil {
			return d.track(conn, address), nil
		}
		if !errors.Is(err, errRedial) {
			return nil, err
		}
	}
}

func (d *Dialer) dialOnce(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	forget := d.add(address, func() { cancel(errRedial) })
	defer forget()
	slow := time.AfterFunc(droppedAfter, func() { d.addTroubled(address) })
	defer slow.Stop()
	conn, err := d.dial(ctx, network, address)
	if err != nil && errors.Is(context.Cause(ctx), errRedial) {
		return nil, errRedial
	}
	if err != nil && !errors.Is(ctx.Err(), context.Canceled) {
		d.addTroubled(address)
	}
	return conn, err
}

// maxTroubled bounds the memory while no monitor takes the addresses.
const maxTroubled = 1024

func (d *Dialer) addTroubled(address string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.troubled) < maxTroubled {
		d.troubled[address] = struct{}{}
	}
}

// takeTroubled returns the addresses of the dials that have failed or were slow since the last call.
func (d *Dialer) takeTroubled() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	addresses := slices.Collect(maps.Keys(d.troubled))
	clear(d.troubled)
	return addresses
}

// track returns a connection that has all methods of a socket, if conn is one.
func (d *Dialer) track(conn net.Conn, address string) net.Conn {
	socket, isSocket := conn.(*net.TCPConn)
	if !isSocket {
		return &trackedConn{Conn: conn, forget: d.add(address, func() { _ = conn.Close() })}
	}
	forget := d.add(address, func() {
		_ = socket.SetLinger(0) // else the kernel would still deliver the old data
		_ = socket.Close()
	})
	return &trackedSocket{TCPConn: socket, forget: forget}
}

func (d *Dialer) add(address string, abort func()) (forget func()) {
	u := &use{address: address, began: time.Now(), abort: abort}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.uses[u] = struct{}{}
	return func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		delete(d.uses, u)
	}
}

// reset closes the connections to some addresses, and starts the pending dials again, unless they
// began after a time.
func (d *Dialer) reset(addresses []string, until time.Time) {
	var stuck []*use
	d.mu.Lock()
	for u := range d.uses {
		if slices.Contains(addresses, u.address) && !u.began.After(until) {
			stuck = append(stuck, u)
			delete(d.uses, u)
		}
	}
	d.mu.Unlock()
	for _, u := range stuck {
		u.abort()
	}
}

type trackedConn struct {
	net.Conn
	forget func()
}

func (c *trackedConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

type trackedSocket struct {
	*net.TCPConn
	forget func()
}

func (c *trackedSocket) Close() error {
	c.forget()
	return c.TCPConn.Close()
}
