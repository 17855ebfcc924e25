package connect

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/client/clusterview"
)

// Unauthenticated reports whether err means that the token is missing or wrong.
func Unauthenticated(err error) bool {
	// A failed handshake counts only with a node. A bucket has a certificate too.
	return errors.Is(err, api.ErrUnauthenticated) || errors.Is(err, api.ErrUnavailable) && identity.IsMismatch(err)
}

// Advice returns what the user can do about the error of a command, or "" if the error is not
// about reaching the cluster.
func (e Environment) Advice(err error, endpoints []string) string {
	at := strings.Join(endpoints, ", ")
	switch {
	case strings.Contains(hostport.ExplainNotHTTP(err).Error(), hostport.ErrNotHTTP.Error()):
		return "This port does not speak HTTP. Use the HTTP port of a node, which is 8080 by default."
	case Unauthenticated(err) && strings.Contains(err.Error(), "protocol version not supported"):
		return "The server does not support TLS 1.3. If it is a proxy, enable TLS 1.3 there."
	case Unauthenticated(err) && (errors.As(err, new(tls.RecordHeaderError)) || errors.Is(err, http.ErrSchemeMismatch)):
		return "The node does not use TLS, which both tokens and https:// endpoints require.\n" + e.plaintextAdvice()
	case Unauthenticated(err):
		return e.tokenAdvice() + e.rotationAdvice(err)
	case !errors.Is(err, api.ErrUnavailable) && !errors.Is(err, api.ErrOutcomeUnknown):
		return ""
	case api.IsValueLost(err):
		return "" // the node has responded, and a retry would fail too
	case errors.As(err, new(*net.DNSError)):
		return fmt.Sprintf("DNS does not resolve %s. Check the names and the name servers, or specify other nodes with --endpoints or %s.", at, EndpointsVar) + e.ignoredVariableAdvice()
	case clusterview.NotConnected(err):
		return fmt.Sprintf("No node listens at %s. Start one with kvnode or docker compose up, or specify other nodes with --endpoints or %s.", at, EndpointsVar) + e.ignoredVariableAdvice()
	case errors.Is(err, io.EOF): // a Raft or Redis port with TLS responds to plain HTTP like a node that crashes
		return fmt.Sprintf("Check that the nodes at %s are running, and that these are their HTTP ports, not their Raft or Redis ports.", at)
	default:
		return fmt.Sprintf("Check that the nodes at %s are running. If kvctl status reports a healthy cluster, increase --timeout.", at)
	}
}

// ignoredVariableAdvice returns a further line of advice if the user has set the endpoints only for
// etcdctl or Consul. Those variables are never used, because they usually point at another store.
func (e Environment) ignoredVariableAdvice() string {
	for _, name := range []string{"ETCDCTL_ENDPOINTS", "CONSUL_HTTP_ADDR"} {
		if e.Getenv(name) != "" && e.Getenv(EndpointsVar) == "" {
			return fmt.Sprintf("\n%s is ignored: set %s instead.", name, EndpointsVar)
		}
	}
	return ""
}

// plaintextAdvice is for a node without TLS, which no other token would help to reach.
func (e Environment) plaintextAdvice() string {
	const enable = "To enable TLS, start all nodes with the same " + JoinTokenVar + "."
	switch source := e.source(); source {
	case "":
		return enable
	case savedSource:
		return "kvctl used the token saved by an earlier login: remove it with kvctl logout. " + enable
	default:
		return source + " is set: unset it for this cluster. " + enable
	}
}

func (e Environment) tokenAdvice() string {
	const logIn = "Use kvctl login or " + TokenVar + " with a user token from kvctl user create."
	switch source := e.source(); source {
	case "":
		return logIn + " For the first user, set " + JoinTokenVar + " to the cluster's join token."
	case savedSource:
		return "kvctl used the token saved by an earlier login. For a cluster without users, remove it with kvctl logout. For another cluster with users, use kvctl login or " + TokenVar + "."
	default:
		return fmt.Sprintf("%s %s is set, and overrides any saved token: correct it, or unset it.", logIn, source)
	}
}

// rotationAdvice returns a further line of advice if the token of a user names another authority
// than that of the node.
func (e Environment) rotationAdvice(err error) string {
	if source := e.source(); source != TokenVar && source != savedSource || !errors.As(err, new(x509.UnknownAuthorityError)) {
		return ""
	}
	return "\nIf the join token was rotated, each user needs a new token: run kvctl user rotate NAME with the new " + JoinTokenVar + "." +
		"\nIf the node uses a custom certificate (TLS_CERT_FILE), set SSL_CERT_FILE to its CA certificate."
}
