package resp

import (
	"cmp"
	"net"
	"slices"
	"strconv"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
)

// This file decides at which addresses a Redis cluster client can reach the nodes. These
// differ from the published ones behind a load balancer, and behind the published ports of containers.

// The keys in [clusterkit.Node.Services] for the addresses of a node's Redis ports.
const (
	Service = "resp"
	// ClusterService is the port that cluster clients are told, if the node has one for them.
	ClusterService = "resp-cluster"
)

// Endpoint is where a node accepts cluster clients. The port is 0 if it does not. An empty host
// stands for the one that the client has connected to.
type Endpoint struct {
	Host string
	Port int
}

// String returns the form of Redis, which has no brackets around IPv6. Clients split it at the last
// colon, and would take brackets for a part of the host.
func (e Endpoint) String() string { return e.Host + ":" + strconv.Itoa(e.Port) }

// published returns the endpoint that the map has for a node.
func published(n *clusterkit.Node) Endpoint {
	if n == nil {
		return Endpoint{}
	}
	host, portText, _ := net.SplitHostPort(cmp.Or(n.Services[ClusterService], n.Services[Service]))
	port, _ := strconv.Atoi(portText)
	if ip := net.ParseIP(host); ip != nil {
		host = ip.String() // clients cannot split ::ffff:10.0.0.1
	}
	return Endpoint{Host: host, Port: port}
}

// Arrival is how a client has reached this node. With the zero value, it can use the published
// endpoints.
type Arrival struct {
	// ClusterPort is set if the client has connected to the port for cluster clients.
	ClusterPort bool
	// Gateway is set if the client comes from the default gateway. In a container, these are the
	// clients that use a published port.
	Gateway bool
	// Local is the IP address that the client has reached, unless that is loopback.
	Local string
	// Name is the host that the client has probably used, or "".
	Name string
	// GoRedis is set for that library. It takes an empty host for its own machine, but replaces
	// 127.0.0.1 among the slots by the host that it has used.
	GoRedis bool
}

// ArrivalOf returns how a new connection has reached this node. gatewayHost is the host that clients
// behind the default gateway use, or "".
func ArrivalOf(conn net.Conn, gatewayHost string) (a Arrival) {
	if local, ok := conn.LocalAddr().(*net.TCPAddr); ok && !local.IP.IsLoopback() {
		a.Local = local.IP.String()
	}
	if throughGateway(conn) {
		a.Gateway = true
		a.Name = gatewayHost
	}
	return a
}

// Layout is the cluster as one client can reach it.
type Layout struct {
	// oneHost is set if the client reaches all nodes at host, in place of their published hosts.
	oneHost bool
	host    string
	// AsOne is set if the client has one endpoint for the whole cluster, such as that of a load
	// balancer. It sees one node that has all slots.
	AsOne bool
	// OneShard is set if the client sees one master that has all slots. Cluster clients list keys by
	// asking every master, and plain clients by asking one node. Only a separate port tells them apart.
	// So the cluster is one shard until all nodes have that port, and also if AsOne is set.
	OneShard bool
	// Forwards is set if the client must not get MOVED, or could not follow it.
	Forwards bool
}

// LayoutFor returns the layout for a client of the node self.
func LayoutFor(m *clusterkit.Map, self string, a Arrival) (l Layout) {
	if m == nil {
		return l
	}
	own := published(m.Node(self))
	nodes := surveyOf(m, self)
	if a.Name == "" || a.Name != hostport.Canonical(own.Host) { // else the client knows the names of nodes
		l.host, l.oneHost = commonHost(a, nodes)
	}
	hostUnknown := l.oneHost && l.host == ""
	allShare := nodes.sharing > 1 && nodes.sharing == len(m.Nodes)
	// A gateway can also connect to a node's own IP address, which has no ports of other nodes.
	mayBeDirect := hostUnknown && own.Port != 0 && own.Host == a.Local
	l.AsOne = allShare || mayBeDirect
	l.OneShard = l.AsOne || nodes.lacksClusterPort
	// Redis sends MOVED without a host too, but most clients fail to connect then.
	l.Forwards = l.OneShard || nodes.sharingAlive > 1 || hostUnknown
	if hostUnknown && a.GoRedis {
		l.host = "127.0.0.1"
	}
	return l
}

// commonHost returns the host at which a client reaches all nodes, if there is one. It may be unknown.
func commonHost(a Arrival, nodes survey) (host string, ok bool) {
	switch {
	case a.Gateway && nodes.portsDiffer: // one host cannot publish a port for two nodes
		return a.Name, true
	case a.Local != "" && nodes.onLoopback: // the nodes listen on all addresses of one machine
		return a.Local, true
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
	// lacksClusterPort is set if a node serves Redis clients without a port for cluster clients.
	lacksClusterPort bool
}

func surveyOf(m *clusterkit.Map, self string) survey {
	own := published(m.Node(self))
	s := survey{onLoopback: true, portsDiffer: true}
	var ports []int
	for i := range m.Nodes {
		n := &m.Nodes[i]
		e := published(n)
		if e.Port == 0 {
			continue
		}
		if n.Services[ClusterService] == "" {
			s.lacksClusterPort = true
		}
		if e == own {
			s.sharing++
			if n.Alive || n.ID == self {
				s.sharingAlive++
			}
		}
		if hostport.Canonical(e.Host) != "localhost" && !net.ParseIP(e.Host).IsLoopback() {
			s.onLoopback = false
		}
		if n.Alive {
			if slices.Contains(ports, e.Port) {
				s.portsDiffer = false
			}
			ports = append(ports, e.Port)
		}
	}
	return s
}

// Endpoint returns the endpoint of a node for the client.
func (l Layout) Endpoint(n *clusterkit.Node) Endpoint {
	e := published(n)
	if l.oneHost {
		e.Host = l.host
	}
	return e
}
