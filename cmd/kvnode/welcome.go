package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"strings"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/cli"
)

// welcome prints how to reach the first node and how safe its data is, once it serves.
func (c *config) welcome(ctx context.Context, w io.Writer, ck *clusterkit.ClusterKit) {
	if ck.Ready(ctx) != nil {
		return
	}
	self, m := ck.Self(), ck.Map()
	text := fmt.Sprintf("\n%s is ready, with PID %d.\n  HTTP and console  %s\n", self.ID, os.Getpid(), c.consoleURL(self.IP))
	text += fmt.Sprintf("  Redis clients     %s\n", c.redisWelcome(self.IP))
	text += fmt.Sprintf("  Raft              %s\n  Data              %s\n", self.RaftAddr, c.control.DataDir)
	if c.JoinTokenFile != "" {
		text += fmt.Sprintf("  JOIN_TOKEN        in %s; other nodes and kvctl need it\n", c.JoinTokenFile)
	}
	if len(m.Nodes) == 1 {
		text += "The data has only one replica, so it is lost if this disk fails.\n"
		if factor := m.Config.ReplicationFactor; factor > 1 {
			text += fmt.Sprintf("The cluster grows to %d replicas as nodes join. To add a node:\n  %s\n", factor, c.joinCommand(self))
		}
	}
	fmt.Fprintln(w, text)
}

// redisWelcome says whether the Redis port is open, and how to connect to it or to open it.
func (c *config) redisWelcome(httpAddr string) string {
	addr := c.store.RedisAddr
	if addr == "" {
		return "off; to open the port, start the node with RESP_ADDR=:6379"
	}
	host, port, _ := net.SplitHostPort(addr)
	if net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	redisCLI := cli.ShellLine("redis-cli", "-h", host, "-p", port)
	if c.store.Anonymous {
		return fmt.Sprintf("%s (try: %s ping)", addr, redisCLI)
	}

	joinToken := "JOIN_TOKEN=..."
	if c.JoinTokenFile != "" {
		joinToken = "JOIN_TOKEN_FILE=" + cli.ShellQuote(c.JoinTokenFile)
	}
	saveAuthority := "kvctl authority > ca.pem"
	if c.TLSCertFile != "" {
		saveAuthority = "# save the certificate of the CA that issued TLS_CERT_FILE as ca.pem"
	}
	return strings.Join([]string{
		addr + ", with TLS and a user token. To create a user and connect:",
		"export " + joinToken + " KVCTL_ENDPOINTS=" + cli.ShellQuote(httpAddr),
		saveAuthority,
		"TOKEN=$(kvctl user create ann --role admin)",
		redisCLI + ` --tls --cacert ca.pem -a "$TOKEN" ping`,
	}, "\n                      ")
}

// joinCommand returns a command that starts a second node on this machine.
func (c *config) joinCommand(first clusterkit.Node) string {
	host, _, _ := net.SplitHostPort(first.RaftAddr)
	command := fmt.Sprintf("NODE_ID=node-2 HTTP_ADDR=:8081 RAFT_ADDR=%s DATA_DIR=data-2 JOIN_ADDR=%s kvnode", net.JoinHostPort(host, "9002"), first.IP)
	switch {
	case c.control.Token != "":
		return "JOIN_TOKEN=... " + command
	case c.control.Insecure:
		return "INSECURE=true " + command
	default:
		return command
	}
}
