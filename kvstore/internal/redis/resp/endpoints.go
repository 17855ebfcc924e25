package resp

import (
	"bytes"
	"crypto/tls"
	"net"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/command"
)

// This file collects what layout.go needs to know about a client.

// arrivalOf returns how a new connection has reached this node.
func (s *Server) arrivalOf(conn net.Conn) Arrival {
	if s.opts.Advertised {
		return Arrival{}
	}
	return ArrivalOf(conn, s.opts.GatewayHost)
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
	c.arrival.Name = name
	if c.arrival.Local != "" {
		c.arrival.Local = name
	}
}

// learnLibrary notes an attribute of CLIENT SETINFO.
func (c *client) learnLibrary(attribute, value []byte) {
	if command.Is(attribute, "LIB-NAME") {
		c.arrival.GoRedis = bytes.HasPrefix(value, []byte("go-redis"))
		c.library.name = asField(value)
	}
	if command.Is(attribute, "LIB-VER") {
		c.library.version = asField(value)
	}
}
