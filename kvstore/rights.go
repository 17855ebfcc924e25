package kvstore

import (
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/core/access"
	"github.com/skshohagmiah/clusterkit/kvstore/internal/serve/httpapi"
)

// serveUser serves a request for as long as its user has the rights. It does not interrupt a
// change that has arrived completely, because its outcome would then be unknown.
func (n *Node) serveUser(w http.ResponseWriter, r *http.Request, session *access.Session, next http.Handler) {
	role := neededRole(r)
	check := func() error { return session.Check(role) }
	if r.URL.Path == api.PathWatch {
		prefix := []byte(r.URL.Query().Get(api.QueryPrefix))
		database, _ := strconv.Atoi(r.URL.Query().Get(api.QueryDatabase)) // the route refuses what is no number
		check = func() error { return session.CheckPrefix(role, database, prefix) }
	}
	if name, ok := strings.CutPrefix(r.URL.Path, api.PathLocks); ok && r.Method == http.MethodPost {
		check = func() error { return session.CheckLock(api.RoleReadWrite, name) }
	}
	r = r.WithContext(session.With(r.Context()))
	if role.Includes(api.RoleOperator) { // access.Store checks the others after their body
		r.Body = checkedBody{r.Body, check}
	}
	if !lastsLong(r) {
		next.ServeHTTP(w, r)
		return
	}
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

// lastsLong reports whether the request is a watch, a long poll, a wait for a lock or a verification.
func lastsLong(r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return r.URL.Path == api.PathWatch || r.URL.Query().Has("wait")
	}
	if strings.HasPrefix(r.URL.Path, api.PathLocks) {
		return r.URL.Query().Has(api.QueryWait)
	}
	return strings.HasPrefix(r.URL.Path, api.PathPartitions) && strings.HasSuffix(r.URL.Path, api.Verify)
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
	if c.begun, c.refused = true, c.check(); c.refused == nil {
		c.ResponseWriter.WriteHeader(status)
		return
	}
	c.Header().Del("Content-Length")
	c.Header().Del("ETag")
	httpapi.Fail(c.ResponseWriter, c.refused)
}

func (c *checkedResponse) Write(b []byte) (int, error) {
	if c.WriteHeader(http.StatusOK); c.refused != nil {
		return 0, c.refused
	}
	return c.ResponseWriter.Write(b)
}

// Unwrap is for [http.ResponseController].
func (c *checkedResponse) Unwrap() http.ResponseWriter { return c.ResponseWriter }
