package kvstore

import (
	"cmp"
	"net"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/hostport"
)

// isForeign reports whether the header Host of a request may name a website, and not this cluster.
func (n *Node) isForeign(host string) bool {
	return n.ck.IsForeignHost(host) && !n.hostNames.Match(host)
}

// hostNamesOf returns the HostNames of both options. The ClusterKit has already issued the
// certificate, so it must know them all.
func hostNamesOf(control clusterkit.Options, o Options) (hostport.Names, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	certified, _ := hostport.ParseNames(control.HostNames) // both lists are checked
	names, _ := hostport.ParseNames(o.HostNames)
	for _, name := range names {
		if control.Token != "" && !certified.Match(name) {
			return nil, errOption("HostNames", "the certificate of the ClusterKit lacks %q: add it to clusterkit.Options, or create these with ControlOptions", name)
		}
	}
	return certified.With(names...), nil
}

// Validate checks HostNames and RedisAdvertiseAddr, which do not depend on a ClusterKit. The error
// names the field and matches [clusterkit.ErrOptions].
func (o Options) Validate() error {
	if _, err := hostport.ParseNames(o.HostNames); err != nil {
		return errOption("HostNames", "%w", err)
	}
	if _, err := o.keyspaceEvents(); err != nil {
		return err
	}
	_, _, err := redisAdvertised(o)
	return err
}

// redisAdvertised returns the service that cluster clients are told, and its address from
// [Options.RedisAdvertiseAddr]. Both are empty without that option.
func redisAdvertised(o Options) (service, addr string, err error) {
	if strings.TrimSpace(o.RedisAdvertiseAddr) == "" {
		return "", "", nil
	}
	service = RedisClusterService
	listen := o.RedisClusterAddr
	if listen == "" {
		service = RedisService
		listen = o.RedisAddr
	}
	host, port, err := hostport.Split(o.RedisAdvertiseAddr)
	switch {
	case err != nil:
		return "", "", errOption("RedisAdvertiseAddr", "%w", err)
	case strings.HasPrefix(host, "*"):
		return "", "", errOption("RedisAdvertiseAddr", "%q is a wildcard: use the host to which clients connect", o.RedisAdvertiseAddr)
	case listen == "":
		return "", "", errOption("RedisAdvertiseAddr", "the node has no port for Redis clients: set RedisAddr too")
	}
	_, own, _ := net.SplitHostPort(hostport.Listen(listen)) // checkStore reports a bad one
	return service, net.JoinHostPort(host, cmp.Or(port, own)), nil
}
