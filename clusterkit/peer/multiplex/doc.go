// Package multiplex carries any number of calls from one node to another on one connection. It is for
// calls that wait on behalf of a client, such as for a lock. Over HTTP/1.1, each would hold a
// connection of its own.
//
// A call is a POST without headers, and the other node answers it with an ordinary [net/http.Handler].
// The connection begins as an HTTP request for [Path], so it has the port, the TLS and the checks of
// all other calls between nodes. Package peer uses it for its lane Shared.
//
// # Heartbeats
//
// Each side writes twice a second, and closes the connection after five seconds of silence. That ends
// all calls on both sides. So a node that hangs or loses its power leaves no call behind.
//
// On a quiet node, waking up for a message costs more than the work that the message asks for. So a
// message that is not urgent is deferred: it leaves with the next urgent one, or with the next
// heartbeat. Messages always keep their order.
package multiplex

import (
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
)

// Path is the route of a [Server]. Only nodes of the cluster may be admitted to it.
const Path = "/internal/calls"

var protocol = httpkit.Upgrade{Name: "clusterkit-calls/1", Method: http.MethodPost, Path: Path}
