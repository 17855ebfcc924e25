package kvstore

import (
	"cmp"
	"log/slog"
	"net"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/dnscache"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/machine"
)

// Listeners are the open ports of a [Store], for [Store.Serve].
type Listeners struct {
	// HTTP listens on HTTPAddr of [clusterkit.Options].
	HTTP net.Listener
	// Redis and RedisCluster listen on [Options.RedisAddr] and [Options.RedisClusterAddr].
	Redis, RedisCluster net.Listener
}

func (l Listeners) close() {
	for _, listener := range []net.Listener{l.HTTP, l.Redis, l.RedisCluster} {
		if listener != nil {
			_ = listener.Close() // its server may have closed it
		}
	}
}

// port is an option with an address on which a store listens.
type port struct {
	field string
	// service is the name under which the map publishes the address, if it is optional.
	service  string
	addr     *string
	listener *net.Listener
}

func ports(control *clusterkit.Options, o *Options, l *Listeners) []port {
	return []port{
		{"HTTPAddr", "", &control.HTTPAddr, &l.HTTP},
		{"RedisAddr", RedisService, &o.RedisAddr, &l.Redis},
		{"RedisClusterAddr", RedisClusterService, &o.RedisClusterAddr, &l.RedisCluster},
	}
}

// listenAddr returns the address with a host. The default is that of RaftAddr, and then loopback.
func (p port) listenAddr(control clusterkit.Options) string {
	addr := hostport.Listen(*p.addr)
	if host, number, err := net.SplitHostPort(addr); err == nil && host == "" {
		host, _, _ = net.SplitHostPort(hostport.Listen(control.RaftAddr)) // the ClusterKit reports a bad one
		return net.JoinHostPort(cmp.Or(host, "127.0.0.1"), number)
	}
	return addr
}

// published returns the address for [clusterkit.Options.Services]. Without a host, the map uses
// the advertised one.
func (p port) published(control clusterkit.Options) string {
	addr := p.listenAddr(control)
	host, number, err := net.SplitHostPort(addr)
	httpHost, _, _ := net.SplitHostPort(port{addr: &control.HTTPAddr}.listenAddr(control))
	// The advertised host leads to the HTTP port, and so not to a port on another interface.
	ip := net.ParseIP(host)
	httpIP := net.ParseIP(httpHost)
	apart := ip != nil && httpIP != nil && !httpIP.IsUnspecified() && !ip.Equal(httpIP)
	if err == nil && (control.AdvertiseAddr != "" && !apart || ip.IsUnspecified()) {
		return net.JoinHostPort("", number)
	}
	return addr
}

// choose listens at once if the address has port 0, and replaces that by the port that it gets.
// The ClusterKit publishes the port, so it must know it from its creation on.
func (p port) choose(control clusterkit.Options) error {
	host, number, _ := net.SplitHostPort(p.listenAddr(control))
	if number != "0" {
		return nil
	}
	if err := p.listen(control); err != nil {
		return err
	}
	_, number, _ = net.SplitHostPort((*p.listener).Addr().String())
	*p.addr = net.JoinHostPort(host, number)
	return nil
}

// listen opens the listener, unless it is open or the option is not set.
func (p port) listen(control clusterkit.Options) (err error) {
	if *p.addr == "" || *p.listener != nil {
		return nil
	}
	network := control.Network
	if network == nil || network == (machine.TCP{}) {
		network = dnscache.Open(machine.TCP{}, control.DataDir, slog.New(slog.DiscardHandler))
	}
	l, err := network.Listen("tcp", p.listenAddr(control))
	if err != nil {
		return errOption(p.field, "%w: choose an address of this machine and a free port", err)
	}
	*p.listener = l
	return nil
}
