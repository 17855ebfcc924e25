// Package console is the web page on which people see the cluster. It only uses the HTTP API
// of the nodes.
package console

import (
	"embed"
	"io/fs"
	"net/http"

	"github.com/gorilla/mux"
)

// Path is the path of the files that the page needs.
const Path = "/console/"

//go:embed static
var files embed.FS

// Register adds the routes of the page: / and [Path].
func Register(r *mux.Router) {
	static, err := fs.Sub(files, "static")
	if err != nil {
		panic(err) // the directory is part of the program
	}
	serve := http.FileServerFS(static)
	page := func(h http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// The page asks other nodes too when this one is gone. It uses no other server.
			w.Header().Set("Content-Security-Policy", "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src *; base-uri 'none'; form-action 'none'; frame-ancestors 'none'")
			w.Header().Set("Cache-Control", "no-cache")
			h.ServeHTTP(w, r)
		})
	}
	r.Path("/").Methods(http.MethodGet, http.MethodHead).Handler(page(serve))
	r.PathPrefix(Path).Methods(http.MethodGet, http.MethodHead).Handler(page(http.StripPrefix(Path, serve)))
}
