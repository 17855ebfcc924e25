package spawned

import (
	"runtime"
	"strings"
	"testing"
)

func TestEachLayerIsPartOfTheLibrary(t *testing.T) {
	for function, want := range map[string]bool{
		".(*DB).Write":                     true,
		"/clusterkit/control.(*Plane).run": true,
		"/db.(*term).run":                  true,
		"/engine/wal.(*Log).Append":        true,
		"/kvstore.(*Node).close":           true,
		"/test/kit/memnet.(*conn).Read":    true,
		"/examples/hook.copyWords":         false,
		"-contrib/db.Open":                 false,
	} {
		frame := runtime.Frame{Function: strings.TrimSuffix(module, "/") + function, File: "code.go"}
		if got := isClusterKit(frame); got != want {
			t.Errorf("%s: got %t, want %t", frame.Function, got, want)
		}
	}
}
