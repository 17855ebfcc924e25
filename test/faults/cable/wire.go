// Package cable connects network namespaces on one machine. Every packet between
// them passes through this process, which can drop, delay and reorder packets.
//
// Each namespace has a TUN device whose other end is in this process. The
// machine itself has one too. So clients on this machine reach every node,
// regardless of the faults between the nodes.
//
// Filters and queueing disciplines of the kernel could inject the same faults.
// But this package needs only namespaces and TUN from the kernel, and its
// losses come from a seed. It also counts the affected packets, so that a test
// notices a fault without effect.
package cable

import (
	"encoding/binary"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Shape describes how a link drops, delays and reorders packets.
type Shape struct {
	// Cut drops all packets.
	Cut bool
	// ClosedPorts drops the TCP packets to these ports, like a firewall.
	ClosedPorts []uint16
	// Delay is added to the travel time of each packet.
	Delay time.Duration
	// Loss is the share of packets that are dropped. Reorder is the share of
	// packets that are not delayed. Both are from 0 to 1.
	Loss, Reorder float64
	// Rate limits the bytes per second, unless it is 0. Packets queue for up to maxQueued, and
	// further ones are dropped.
	Rate int
}

const maxQueued = 400 * time.Millisecond

// link carries packets from one port to another, in one direction. It belongs
// to the goroutine that reads from the first port.
type link struct {
	to    *port
	shape atomic.Pointer[Shape]
	met   *atomic.Int64
	// random determines which packets are dropped or not delayed.
	random *rand.Rand
	// late has the delayed packets. It is nil until there is one.
	late chan packet
	// busyUntil is when the queue of [Shape.Rate] is empty.
	busyUntil time.Time
}

type packet struct {
	due  time.Time
	data []byte
}

// maxLate is the maximum number of delayed packets on a link. Further packets
// are lost, as in a full queue. It has room for the bursts of a thousand connections.
const maxLate = 32 << 10

// carry sends, delays or drops a packet. It does not retain data. It calls
// delayed when the first packet is delayed.
func (l *link) carry(data []byte, delayed func(*link)) {
	s := l.shape.Load()
	if s == nil {
		l.to.send(data)
		return
	}
	l.met.Add(1)
	switch {
	case s.Cut, goesToPort(data, s.ClosedPorts), s.Loss > 0 && l.random.Float64() < s.Loss:
		return
	case s.Rate > 0 && time.Until(l.busyUntil) > maxQueued:
		return
	case s.Delay == 0 && s.Rate == 0, s.Reorder > 0 && l.random.Float64() < s.Reorder:
		l.to.send(data)
		return
	}
	if l.late == nil {
		l.late = make(chan packet, maxLate)
		delayed(l)
	}
	select {
	case l.late <- packet{l.enqueue(len(data), s.Rate).Add(s.Delay), append([]byte(nil), data...)}:
	default:
	}
}

// enqueue returns when the link has sent a packet at a rate.
func (l *link) enqueue(size, rate int) time.Time {
	now := time.Now()
	if rate == 0 {
		return now
	}
	if l.busyUntil.Before(now) {
		l.busyUntil = now
	}
	l.busyUntil = l.busyUntil.Add(time.Duration(size) * time.Second / time.Duration(rate))
	return l.busyUntil
}

// goesToPort reports whether an IPv4 packet is for one of some TCP ports.
func goesToPort(data []byte, ports []uint16) bool {
	const tcp = 6
	if len(ports) == 0 || data[9] != tcp {
		return false
	}
	headerBytes := 4 * int(data[0]&0x0f)
	return len(data) >= headerBytes+4 && slices.Contains(ports, binary.BigEndian.Uint16(data[headerBytes+2:]))
}

// deliver sends delayed packets when they are due, until closed is closed.
func (l *link) deliver(closed <-chan struct{}) {
	for {
		select {
		case p := <-l.late:
			if wait := time.Until(p.due); wait > 0 {
				select {
				case <-time.After(wait):
				case <-closed:
					return
				}
			}
			l.to.send(p.data)
		case <-closed:
			return
		}
	}
}

// switchboard connects all ports with one another.
type switchboard struct {
	seed   uint64
	met    atomic.Int64
	closed chan struct{}
	wg     sync.WaitGroup

	mu    sync.Mutex
	ports map[string]*port
}

// port connects one namespace, or this machine, to the network.
type port struct {
	name    string
	address [4]byte
	write   func([]byte) (int, error)
	// links has the links to other ports, by address.
	links atomic.Pointer[map[[4]byte]*link]
}

// send writes a packet to the port. If that fails, the packet is lost, as on
// any network.
func (p *port) send(data []byte) { _, _ = p.write(data) }

func newSwitchboard(seed uint64) *switchboard {
	return &switchboard{seed: seed, closed: make(chan struct{}), ports: map[string]*port{}}
}

// add connects a new port with all others.
func (s *switchboard) add(p *port) {
	s.mu.Lock()
	defer s.mu.Unlock()
	p.links.Store(&map[[4]byte]*link{})
	for _, q := range s.ports {
		s.connect(p, q)
		s.connect(q, p)
	}
	s.ports[p.name] = p
}

func (s *switchboard) connect(from, to *port) {
	links := maps.Clone(*from.links.Load())
	links[to.address] = &link{
		to: to, met: &s.met,
		random: rand.New(rand.NewPCG(s.seed, uint64(from.address[3])<<8|uint64(to.address[3]))),
	}
	from.links.Store(&links)
}

const ipv4Header = 20

// carry forwards a packet that came from a port.
func (s *switchboard) carry(from *port, data []byte) {
	if len(data) < ipv4Header || data[0]>>4 != 4 {
		return
	}
	l, ok := (*from.links.Load())[[4]byte(data[16:20])]
	if !ok {
		return
	}
	l.carry(data, func(l *link) { s.wg.Go(func() { l.deliver(s.closed) }) })
}

// shape sets the shape of the link between two ports, nil for none. It returns
// false if there is no such link.
func (s *switchboard) shape(from, to string, shape *Shape) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, t := s.ports[from], s.ports[to]
	if f == nil || t == nil || f == t {
		return false
	}
	(*f.links.Load())[t.address].shape.Store(shape)
	return true
}

// mend removes all shapes and returns how many packets they affected.
func (s *switchboard) mend() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, p := range s.ports {
		for _, l := range *p.links.Load() {
			l.shape.Store(nil)
		}
	}
	return s.met.Swap(0)
}

// close stops the delivery of delayed packets. No packet may be sent after it.
func (s *switchboard) close() {
	close(s.closed)
	s.wg.Wait()
}
