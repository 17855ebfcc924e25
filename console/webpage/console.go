// Package webpage is the web page on which people see the cluster. It only uses the HTTP API
// of the nodes. The store serves it, and so does the public package console for applications.
package webpage

import (
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"html"
	"io"
	"io/fs"
	"net/http"
	"strings"
)

// Path is the path of the files that the page of the store needs.
const Path = "/console/"

// retryScript gets the files of the page that have not arrived. A browser drops requests when the
// network of its machine changes, as it does when a container starts or stops there. Only a reload
// makes it ask for a module again. retryScript stands in the page, because a file could be dropped too.
//
// If the node falls silent before the files have arrived, retryScript says so. The browser draws
// nothing while it waits for the style, but it does not wait for a copy of the link.
const retryScript = `addEventListener('error', ({ target }) => {
  if (target.id === 'main-script') setTimeout(() => location.reload(), 1000)
  if (target.id === 'main-style') setTimeout(() => target.replaceWith(target.cloneNode()), 1000)
}, { capture: true })
setTimeout(() => {
  if (document.documentElement.classList.contains('started')) return
  const summary = document.getElementById('summary')
  summary.textContent = 'No response from ' + location.host
  summary.className = 'bad'
  const style = document.getElementById('main-style')
  if (!style.sheet) style.replaceWith(style.cloneNode())
}, 4000)`

// policy lets the page ask other nodes too when this one is gone. It uses no other server.
var policy = "default-src 'none'; script-src 'self' " + allowInline(retryScript) +
	"; style-src 'self'; img-src 'self' data:; connect-src *; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"

// allowInline returns the words of a Content-Security-Policy that allow exactly this script in a page.
func allowInline(script string) string {
	hash := sha256.Sum256([]byte(script))
	return "'sha256-" + base64.StdEncoding.EncodeToString(hash[:]) + "'"
}

//go:embed static
var files embed.FS

//go:embed static/index.html
var index string

// ForStore returns the handler for / and for all below [Path].
func ForStore() http.Handler { return handler(Path, index) }

// ForLibrary returns the handler for all below path, which ends with a slash. Its page shows only
// what exists without the store.
func ForLibrary(path string) http.Handler {
	adapt := strings.NewReplacer(`"`+Path, `"`+html.EscapeString(path), "<html ", `<html class="library" `)
	return handler(path, adapt.Replace(index))
}

// handler serves the page at / and at path, and its files below path.
func handler(path, page string) http.Handler {
	static, err := fs.Sub(files, "static")
	if err != nil {
		panic(err) // the directory is part of the program
	}
	page = strings.Replace(page, "<!-- retryScript -->", "<script>"+retryScript+"</script>", 1)
	serveFile := http.StripPrefix(path, http.FileServerFS(static))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Security-Policy", policy)
		w.Header().Set("Cache-Control", "no-cache")
		// The page of another node looks for this one. Nothing here depends on the cluster.
		w.Header().Set("Access-Control-Allow-Origin", "*")
		if r.URL.Path != "/" && r.URL.Path != path {
			serveFile.ServeHTTP(w, r)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		_, _ = io.WriteString(w, page) // it fails only if the browser is gone
	})
}
