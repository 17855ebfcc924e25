package kvstore

import (
	"context"
	"io"
	"net/http"
	"sync"

	"github.com/skshohagmiah/clusterkit/internal/httpkit"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/wire/rest"
)

// serveUser serves a request for as long as its user has the rights. It does not interrupt a
// change that has arrived completely, because its outcome would then be unknown.
func (n *Node) serveUser(w http.ResponseWriter, r *http.Request, declared *rest.Route, session *access.Session, next http.Handler) {
	role := neededRole(declared, r)
	checkRole := func() error { return session.Check(role) }
	r = r.WithContext(session.With(r.Context()))
	if role.Includes(api.RoleOperator) { // the other requests are checked after their body, key by key
		r.Body = checkedBody{r.Body, checkRole}
	}
	if !lastsLong(declared, r) {
		next.ServeHTTP(w, r)
		return
	}
	check := checkRole
	if declared.Recheck != nil {
		check = func() error { return declared.Recheck(r, session) }
	}
	n.serveWhile(w, r, check, next)
}

// serveWhile serves a request, and cancels it when check fails after a change of the cluster map.
func (n *Node) serveWhile(w http.ResponseWriter, r *http.Request, check func() error, next http.Handler) {
	var following sync.WaitGroup
	defer following.Wait()
	ctx, cancel := context.WithCancelCause(r.Context())
	defer cancel(nil)
	following.Go(func() {
		for range n.ck.Watch(ctx) {
			if err := check(); err != nil {
				cancel(err)
			}
		}
	})
	next.ServeHTTP(&checkedResponse{ResponseWriter: w, check: check}, r.WithContext(ctx))
}

// lastsLong reports whether the request is a long poll of clusterkit, or one that its route says lasts.
func lastsLong(declared *rest.Route, r *http.Request) bool {
	if httpkit.IsRead(r) && r.URL.Query().Has("wait") {
		return true
	}
	return declared.Lasts != nil && declared.Lasts(r)
}

// checkedBody fails if the user loses its rights while the body arrives.
type checkedBody struct {
	io.ReadCloser
	check func() error
}

func (b checkedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	if refused := b.check(); refused != nil {
		return 0, refused
	}
	return n, err
}

// checkedResponse replaces a response with an error if the user has lost its rights before the
// response begins.
type checkedResponse struct {
	http.ResponseWriter
	check   func() error
	begun   bool
	refused error
}

func (c *checkedResponse) WriteHeader(status int) {
	if c.begun {
		return
	}
	c.begun = true
	c.refused = c.check()
	if c.refused == nil {
		c.ResponseWriter.WriteHeader(status)
		return
	}
	c.Header().Del("Content-Length")
	c.Header().Del("ETag")
	rest.Fail(c.ResponseWriter, c.refused)
}

func (c *checkedResponse) Write(b []byte) (int, error) {
	c.WriteHeader(http.StatusOK)
	if c.refused != nil {
		return 0, c.refused
	}
	return c.ResponseWriter.Write(b)
}

// Unwrap is for [http.ResponseController].
func (c *checkedResponse) Unwrap() http.ResponseWriter { return c.ResponseWriter }
