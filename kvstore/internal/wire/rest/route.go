// Package rest has what all handlers of the store's HTTP API share. A [Route] declares a path with
// its methods and with what a node must know to admit a request. The other files read requests and
// write responses, so that all routes refuse the same mistakes in the same words.
package rest

import (
	"net/http"

	"github.com/gorilla/mux"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// Route declares one path of the API. Only Path and Methods are required.
//
// The fields from Role on apply to every request for the path, even one with a wrong method, because
// a node admits a request before it looks for the handler.
type Route struct {
	// Path begins with /v1/. One of its segments may be a variable such as {name}: see [PathValue].
	Path string
	// Subtree extends the route to all paths that begin with Path.
	Subtree bool
	// Methods are in the order of the header Allow. Other methods get status 405.
	Methods []Method
	// Timeout says what limits the time of a request.
	Timeout Timeout

	// Role is the role that a user needs. By default, GET and HEAD need [api.RoleReadOnly], and all
	// other methods [api.RoleOperator]. The role says nothing about keys: a handler that reads or
	// writes some must pass the session of the request to the router, or check them itself.
	Role api.Role
	// AllKeys refuses users that are limited to some prefixes or databases.
	AllKeys bool
	// Lasts reports whether a request may last long. The node ends such a request when its user
	// loses the rights.
	Lasts func(r *http.Request) bool
	// Recheck returns an error if the user no longer has the rights for a request that lasts. By
	// default, the node checks the role.
	Recheck func(r *http.Request, rights Permissions) error
	// WhileStarting lets the route answer at once on a node that has no current map yet. Requests for
	// other routes wait for the map.
	WhileStarting bool
	// ResetIfCut makes an incomplete response over HTTP/1.0 end with a reset of the connection. It is
	// for responses that are sent in parts, and have no mark at their end.
	ResetIfCut bool
}

// Permissions are the current rights of a user. Each method returns an error if they are not enough.
type Permissions interface {
	Check(role api.Role) error
	CheckPrefix(role api.Role, database int, prefix []byte) error
	CheckLock(role api.Role, name string) error
}

// Method is one method of a route. Its handler gets no request with an unknown or repeated query
// parameter, and a body only with PUT, PATCH and POST.
type Method struct {
	Name       string
	Handle     http.HandlerFunc
	Parameters []string
	// Traits are the optional headers that the handler implements. A request with others is rejected.
	Traits httpkit.Traits
}

// With returns the method with these traits.
func (m Method) With(traits httpkit.Traits) Method {
	m.Traits = traits
	return m
}

// Get declares the method GET, with the names of its query parameters.
func Get(handle http.HandlerFunc, parameters ...string) Method {
	return Method{Name: http.MethodGet, Handle: handle, Parameters: parameters}
}

// Head is like [Get], for HEAD.
func Head(handle http.HandlerFunc, parameters ...string) Method {
	return Method{Name: http.MethodHead, Handle: handle, Parameters: parameters}
}

// Put is like [Get], for PUT.
func Put(handle http.HandlerFunc, parameters ...string) Method {
	return Method{Name: http.MethodPut, Handle: handle, Parameters: parameters}
}

// Patch is like [Get], for PATCH.
func Patch(handle http.HandlerFunc, parameters ...string) Method {
	return Method{Name: http.MethodPatch, Handle: handle, Parameters: parameters}
}

// Post is like [Get], for POST.
func Post(handle http.HandlerFunc, parameters ...string) Method {
	return Method{Name: http.MethodPost, Handle: handle, Parameters: parameters}
}

// Delete is like [Get], for DELETE.
func Delete(handle http.HandlerFunc, parameters ...string) Method {
	return Method{Name: http.MethodDelete, Handle: handle, Parameters: parameters}
}

// PathValue returns the segment of the path for the variable {name}. It is still percent-encoded.
func PathValue(r *http.Request, name string) string { return mux.Vars(r)[name] }

// NewRouter returns a router that serves the routes. It neither decodes nor cleans paths, because a
// key can contain any bytes.
func NewRouter(routes ...Route) *mux.Router {
	router := mux.NewRouter().UseEncodedPath().SkipClean(true)
	for _, route := range routes {
		if route.Subtree {
			router.PathPrefix(route.Path).Handler(route.handler())
		} else {
			router.Path(route.Path).Handler(route.handler())
		}
	}
	return router
}

// handler passes each request to its method, within the route's timeout.
func (route Route) handler() http.Handler {
	methods := new(httpkit.Methods)
	for _, method := range route.Methods {
		methods.Add(method.Name, route.Timeout.apply(http.HandlerFunc(method.serve)))
	}
	refusalTimeout := route.Timeout
	if refusalTimeout == NoTimeout {
		refusalTimeout = NodeTimeout
	}
	methods.NotAllowed = refusalTimeout.apply(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		allowed := methods.Allow(w)
		writeError(w, http.StatusMethodNotAllowed, api.Errorf(api.CodeBadRequest, "method %s is not allowed here; use %s", r.Method, allowed))
	}))
	return methods
}
