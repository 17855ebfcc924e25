package spawned

import (
	"runtime"
	"runtime/debug"
	"testing"

	"golang.org/x/sync/errgroup"
)

func TestWhichCodeBelongsToTheApplication(t *testing.T) {
	app := applicationOf(&debug.BuildInfo{
		Main: debug.Module{Path: "hello", Version: "v1.2.3"},
		Deps: []*debug.Module{
			{Path: "github.com/redis/go-redis/v9", Version: "v9.1.0"},
			{Path: "gopkg.in/yaml.v3", Version: "v3.0.1"},
			{Path: "hello/vendored", Version: "v1.0.0"},
			{Path: "example.com/fork", Version: "v1.0.0", Replace: &debug.Module{Path: "example.org/fork", Version: "v1.0.1"}},
			{Path: "example.com/beside", Version: "v0.0.0", Replace: &debug.Module{Path: "../beside", Version: "(devel)"}},
			{Path: "workspace", Version: "(devel)"},
		},
	})
	for function, want := range map[string]bool{
		"main.copy.func1":                 true,
		"main.T[...].F":                   true,
		"hello.Copy":                      true,
		"hello_test.TestCopy":             true,
		"hello/store.(*DB).Copy":          true,
		"example.com/beside/store.Copy":   true,
		"workspace/store.Copy":            true,
		"example.com/unknown.Copy":        true,
		"database/sql.(*DB).Query":        false,
		"vendor/golang.org/x/net/idna.To": false,
		"hello/vendored.Run":              false,
		"example.com/fork.Run":            false,
		"gopkg.in/yaml%2ev3.(*parser).do": false,
		"github.com/redis/go-redis/v9/internal/pool.(*ConnPool).tryDial": false,
	} {
		if got := app.owns(runtime.Frame{Function: function}); got != want {
			t.Errorf("%s belongs to the application: %t, want %t", function, got, want)
		}
	}
}

// An application may be a downloaded module, which a small main imports.
func TestModuleOfAHookBelongsToTheApplication(t *testing.T) {
	other := runtime.Frame{Function: "golang.org/x/sync/singleflight.(*Group).Do"}
	app := applicationOf(&debug.BuildInfo{Deps: []*debug.Module{{Path: "golang.org/x/sync", Version: "v1.0.0"}}})
	if app.owns(other) {
		t.Fatal("a dependency belongs to the application")
	}
	app.Include(new(errgroup.Group).Wait)
	if !app.owns(other) {
		t.Error("the module of the hook is a library")
	}
}

func TestWithoutAListOfModulesTheFileDecides(t *testing.T) {
	app := applicationOf(nil)
	for file, want := range map[string]bool{
		"/home/ann/store/copy.go":                            true,
		"/home/ann/go/pkg/mod/example.com/store@v1.0.0/a.go": false,
		"/home/ann/hello/vendor/example.com/store/a.go":      false,
	} {
		if got := app.owns(runtime.Frame{Function: "example.com/store.Copy", File: file}); got != want {
			t.Errorf("%s belongs to the application: %t, want %t", file, got, want)
		}
	}
}
