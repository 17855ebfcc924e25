package resp

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"net"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/base/hostport"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/command"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/route"
)

// endpoint is where a node accepts cluster clients. The port is 0 if it does not. An empty host
// stands for the one that the client has connected to.
type endpoint struct {
	host string
	port int
}

// String returns the form of Redis, which has no brackets around IPv6. Clients split it at the last
// colon, and would take brackets for a part of the host.
func (e endpoint) String() string { return e.host + ":" + strconv.Itoa(e.port) }

// published returns the endpoint that the map has for a node.
func published(n *clusterkit.Node) endpoint {
	if n == nil {
		return endpoint{}
	}
	host, portText, _ := net.SplitHostPort(cmp.Or(n.Services[ClusterService], n.Services[Service]))
	port, _ := strconv.Atoi(portText)
	if ip := net.ParseIP(host); ip != nil {
		host = ip.String() // clients cannot split ::ffff:10.0.0.1
	}
	return endpoint{host: host, port: port}
}

// arrival is how a client has reached this node. With the zero value, it can use the published
// endpoints.
type arrival struct {
	// gateway is set if the client comes from the default gateway. In a container, these are the
	// clients that use a published port.
	gateway bool
	// local is the IP address that the client has reached, unless that is loopback.
	local string
	// name is the host that the client has probably used, or "".
	name string
	// goRedis is set for that library. It takes an empty host for its own machine, but replaces
	// 127.0.0.1 among the slots by the host that it has used.
	goRedis bool
}

// layout is the cluster as one client can reach it.
type layout struct {
	// oneHost is set if the client reaches all nodes at host, in place of their published hosts.
	oneHost bool
	host    string
	// asOne is set if the client has one endpoint for the whole cluster, such as that of a load
	// balancer. It sees one node that has all slots.
	asOne bool
	// forwards is set if the client could not follow MOVED.
	forwards bool
}

// layoutFor returns the layout for a client of the node self.
func layoutFor(m *clusterkit.Map, self string, a arrival) (l layout) {
	if m == nil {
		return l
	}
	own := published(m.Node(self))
	nodes := surveyOf(m, self)
	if a.name == "" || a.name != hostport.Canonical(own.host) { // else the client knows the names of nodes
		l.host, l.oneHost = commonHost(a, nodes)
	}
	hostUnknown := l.oneHost && l.host == ""
	allShare := nodes.sharing > 1 && nodes.sharing == len(m.Nodes)
	// A gateway can also connect to a node's own IP address, which has no ports of other nodes.
	mayBeDirect := hostUnknown && own.port != 0 && own.host == a.local
	l.asOne = allShare || mayBeDirect
	// Redis sends MOVED without a host too, but most clients fail to connect then.
	l.forwards = l.asOne || nodes.sharingAlive > 1 || hostUnknown
	if hostUnknown && a.goRedis {
		l.host = "127.0.0.1"
	}
	return l
}

// commonHost returns the host at which a client reaches all nodes, if there is one. It may be unknown.
func commonHost(a arrival, nodes survey) (host string, ok bool) {
	switch {
	case a.gateway && nodes.portsDiffer: // one host cannot publish a port for two nodes
		return a.name, true
	case a.local != "" && nodes.onLoopback: // the nodes listen on all addresses of one machine
		return a.local, true
	default:
		return "", false
	}
}

// survey is what the published endpoints of the nodes have in common.
type survey struct {
	// sharing and sharingAlive count the nodes with the endpoint of this node, itself included.
	sharing, sharingAlive int
	// onLoopback is set if all hosts are loopback addresses.
	onLoopback bool
	// portsDiffer is set if no two living nodes have the same port.
	portsDiffer bool
}

func surveyOf(m *clusterkit.Map, self string) survey {
	own := published(m.Node(self))
	s := survey{onLoopback: true, portsDiffer: true}
	var ports []int
	for i := range m.Nodes {
		n := &m.Nodes[i]
		e := published(n)
		if e.port == 0 {
			continue
		}
		if e == own {
			s.sharing++
			if n.Alive || n.ID == self {
				s.sharingAlive++
			}
		}
		if hostport.Canonical(e.host) != "localhost" && !net.ParseIP(e.host).IsLoopback() {
			s.onLoopback = false
		}
		if n.Alive {
			if slices.Contains(ports, e.port) {
				s.portsDiffer = false
			}
			ports = append(ports, e.port)
		}
	}
	return s
}

// endpoint returns the endpoint of a node for the client.
func (l layout) endpoint(n *clusterkit.Node) endpoint {
	e := published(n)
	if l.oneHost {
		e.host = l.host
	}
	return e
}

// arrivalOf returns how a new connection has reached this node.
func (s *Server) arrivalOf(conn net.Conn) (a arrival) {
	if s.opts.Advertised {
		return a
	}
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok && !local.IP.IsLoopback() {
		a.local = local.IP.String()
	}
	if throughGateway(conn) {
		a.gateway = true
		a.name = s.opts.GatewayHost
	}
	return a
}

// learnName uses the name that the client has sent in the TLS handshake. It expects that name in the
// certificates of the other nodes too.
func (c *client) learnName() {
	secured, ok := c.conn.Conn.(interface{ ConnectionState() tls.ConnectionState })
	if !ok {
		return
	}
	name := hostport.Names{}.With(secured.ConnectionState().ServerName).First()
	if name == "" {
		return
	}
	c.arrival.name = name
	if c.arrival.local != "" {
		c.arrival.local = name
	}
}

// learnLibrary notes an attribute of CLIENT SETINFO.
func (c *client) learnLibrary(attribute, value []byte) {
	if command.Is(attribute, "LIB-NAME") {
		c.arrival.goRedis = bytes.HasPrefix(value, []byte("go-redis"))
	}
}

// followMap keeps the layout of a cluster client up to date, and with it what happens to commands for
// the keys of other nodes.
func (c *client) followMap() {
	m := c.server.opts.Map()
	if m == nil || m.Version == c.mapVersion && c.mapVersion != 0 {
		return
	}
	c.layout = layoutFor(m, c.server.opts.Node, c.arrival)
	c.mapVersion = m.Version
	c.caller.Elsewhere = route.Redirect
	if c.layout.forwards {
		c.caller.Elsewhere = route.Forward
	}
}
