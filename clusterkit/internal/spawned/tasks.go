package spawned

import (
	"path"
	"slices"
	"strings"
)

// A task is a call that has an end, such as an HTTP request. A library that waits in one is not
// idle. The rules use only exported names, because the others change between releases of Go.

// taskFunctions are tasks, together with the function literals in them.
var taskFunctions = []string{
	"io.Copy",
	"io.CopyBuffer",
	"io.ReadAll",
	"golang.org/x/sync/errgroup.(*Group).Go",
	"golang.org/x/sync/errgroup.(*Group).TryGo",
	"golang.org/x/time/rate.(*Limiter).WaitN",
}

// inTask reports whether a goroutine is in the middle of a task. The goroutines that HTTP and SQL
// packages start for themselves are not: they wait for the next request.
func inTask(s stack) bool {
	home := packageOf(s.entry())
	for _, f := range s.frames {
		switch pkg := packageOf(f.Function); {
		case slices.Contains(taskFunctions, literal.ReplaceAllString(f.Function, "")):
			return true
		case pkg == "database/sql" && home != pkg:
			return true
		case isHTTP(pkg) && !isHTTP(home) && exchangesHTTP(f.Function):
			return true
		}
	}
	return false
}

// isHTTP is true for packages such as net/http, net/http/internal/http2 and golang.org/x/net/http2.
func isHTTP(pkg string) bool { return strings.HasPrefix(path.Base(pkg), "http") }

// exchangesHTTP reports whether a function of an HTTP package sends a request, or reads a body.
func exchangesHTTP(function string) bool {
	if strings.Contains(function, "readWriteCloserBody") {
		return false // a WebSocket, which has no end; under another name, it would only delay the watch
	}
	return slices.Contains([]string{".Do", ".RoundTrip", ".Read"}, path.Ext(function))
}
