package peer

import (
	"context"
	"net/http"

	"github.com/skshohagmiah/clusterkit/internal/wait"
)

// SharedServer is the handler for [SharedPath]. It passes each call of a connection to another handler.
type SharedServer struct {
	handler http.Handler
	conns   wait.Gate

	// Connections close after their last answer when accepting has ended, and at once when running has.
	accepting     context.Context
	stopAccepting context.CancelFunc
	running       context.Context
	stop          context.CancelFunc
}

// NewSharedServer returns a server for the routes of a handler. A request to it has only a method, a path,
// a body and a context. The headers of its response are dropped.
func NewSharedServer(handler http.Handler) *SharedServer {
	s := &SharedServer{handler: handler}
	s.running, s.stop = context.WithCancel(context.Background())
	s.accepting, s.stopAccepting = context.WithCancel(s.running)
	return s
}

// ServeHTTP serves a connection until it ends.
func (s *SharedServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !sharedProtocol.Requested(r) {
		http.Error(w, "header Upgrade: this route is for other nodes, which send "+sharedProtocol.Name, http.StatusBadRequest)
		return
	}
	if !s.conns.Enter() {
		http.Error(w, "this node stops", http.StatusServiceUnavailable)
		return
	}
	defer s.conns.Leave()
	socket, _, err := http.NewResponseController(w).Hijack()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	l := newLink(socket)
	defer l.close()
	keepOpen := context.AfterFunc(s.running, l.close)
	defer keepOpen()
	if sharedProtocol.Confirm(socket, nil) == nil {
		newServedConn(s, l).run()
	}
}

// Shutdown closes each connection as soon as all its calls have their answers, or when the context
// ends. It waits for the handlers. The caller must first make those return that wait.
func (s *SharedServer) Shutdown(ctx context.Context) {
	defer s.stop()
	cancelStop := context.AfterFunc(ctx, s.stop)
	defer cancelStop()
	s.stopAccepting()
	s.conns.Close()
}
