// Package console adds the web console to an application that imports clusterkit alone:
//
//	console.Register(ck, "/console/")
//
// The page shows the nodes, the partitions, the moves and the warnings. An operator can drain
// and remove nodes there, move copies, and pause moves. A program that does not import this
// package contains nothing of it. The key-value store serves the console itself.
//
// The page has the rights of the HTTP API of clusterkit. Where that needs the Token, open the
// page with https, and log in with what "kvctl token console" prints.
package console

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/console/webpage"
)

// Node is a node of a cluster: a *clusterkit.ClusterKit.
type Node interface {
	HandleFunc(pattern string, handler func(w http.ResponseWriter, r *http.Request))
}

// directory matches a path with one name or more, and a slash at both ends.
var directory = regexp.MustCompile(`^(/[\w~-][\w.~-]*)+/$`)

// Register serves the console on the HTTP port of the node, at a path such as "/console/". Use
// the same path on all nodes, because the page goes to another node when its own dies. Like
// HandleFunc, Register panics if the path is invalid or already in use.
func Register(node Node, path string) {
	dir := strings.TrimSuffix(path, "/") + "/"
	if !directory.MatchString(dir) {
		panic(fmt.Sprintf(`console: Register: the path is %q: use one below /, like "/console/"`, path))
	}
	node.HandleFunc("GET "+dir, webpage.ForLibrary(dir).ServeHTTP)
}
