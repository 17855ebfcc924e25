package control

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/clusterkit/peer"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// maxEndpointBytes limits the encoded request of an [Endpoint], and its response.
const maxEndpointBytes = 32 << 20

var endpointName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

// Endpoint is a function of the application that its nodes call on each other, for example to
// store a write.
type Endpoint[Request, Response any] struct {
	ck      *Plane
	name    string
	route   peer.Endpoint[Request, Response]
	handler func(context.Context, Request) (Response, error)
}

// NewEndpoint serves a function at POST /clusterkit/endpoints/NAME.
func NewEndpoint[Request, Response any](ck *Plane, name string, handler func(ctx context.Context, request Request) (Response, error)) *Endpoint[Request, Response] {
	if !endpointName.MatchString(name) {
		panic(fmt.Sprintf("clusterkit: NewEndpoint: the name %q is not valid: use letters, digits, - and _", name))
	}
	if handler == nil {
		panic("clusterkit: NewEndpoint: the handler of " + name + " is nil")
	}
	e := &Endpoint[Request, Response]{ck: ck, name: name, handler: handler}
	e.route = peer.Endpoint[Request, Response]{
		Method:           http.MethodPost,
		Path:             "/clusterkit/endpoints/" + name,
		Question:         boundedGob[Request]("request"),
		Answer:           boundedGob[Response]("response"),
		MaxQuestionBytes: maxEndpointBytes,
		MaxAnswerBytes:   maxEndpointBytes,
		Lane:             peer.Long, // a handler may call further endpoints
	}
	serve := e.route.Serve(handler).ServeHTTP
	ck.handleForNodes(e.route.Pattern(), http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ck.requests.Serve(w, r, serve)
	}))
	return e
}

// handleForNodes adds a route that only the nodes of this cluster may use.
func (ck *Plane) handleForNodes(pattern string, handler http.Handler) {
	ck.handleForAnyNode(pattern, peer.SameCluster(ck.node.ClusterUUID, handler))
}

// handleForAnyNode is for a request that does not name its cluster, such as the upgrade of a
// connection. Its sender has checked the cluster when it connected.
func (ck *Plane) handleForAnyNode(pattern string, handler http.Handler) {
	if _, path, _ := strings.Cut(pattern, " "); !IsNodePath(path) {
		panic("clusterkit: " + pattern + " is missing in NodePaths")
	}
	ck.handle(pattern, ck.gate.CheckNode, http.NewCrossOriginProtection().Handler(handler).ServeHTTP)
}

// Call runs the function on a node, which may be this one, and never repeats it. Only the context
// limits how long that takes. After an error, the function may or may not have run. An error of
// the function arrives as its text.
func (e *Endpoint[Request, Response]) Call(ctx context.Context, node *topology.Node, request Request) (response Response, err error) {
	switch {
	case node == nil:
		return response, fmt.Errorf("call %s: the node is nil", e.name)
	case node.ID == e.ck.GetMyNodeID():
		response, err = e.callHere(ctx, request)
	default:
		response, err = e.route.Call(ctx, e.ck.peers, node.IP, request)
	}
	if err != nil {
		return response, fmt.Errorf("call %s on %s: %w", e.name, node.ID, err)
	}
	return response, nil
}

// callHere encodes the values and flattens the error, so that this node acts like the others.
func (e *Endpoint[Request, Response]) callHere(ctx context.Context, request Request) (Response, error) {
	var none Response
	request, err := transcode(e.route.Question, request)
	if err != nil {
		return none, err
	}
	response, err := e.handler(ctx, request)
	if err != nil {
		return none, errors.New(err.Error())
	}
	return transcode(e.route.Answer, response)
}

func transcode[T any](encoding peer.Encoding[T], value T) (T, error) {
	encoded, err := encoding.Encode(value)
	if err != nil {
		var none T
		return none, err
	}
	return encoding.Decode(encoded)
}

// boundedGob refuses a large value before it is sent. what names the value in the error.
func boundedGob[T any](what string) peer.Encoding[T] {
	encoding := peer.Gob[T]()
	encode := encoding.Encode
	encoding.Encode = func(value T) ([]byte, error) {
		encoded, err := encode(value)
		if len(encoded) > maxEndpointBytes {
			return nil, fmt.Errorf("the %s has %d bytes, and the limit is %d: send it in parts", what, len(encoded), maxEndpointBytes)
		}
		return encoded, err
	}
	return encoding
}
