package spawned

import (
	"fmt"
	"path"
	"reflect"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"sync/atomic"
)

// Application tells the code of a program from that of its libraries. In doubt, code belongs to
// the application: that can delay a watch, but never ends one too early.
type Application struct {
	// modules says for the path of each module whether it belongs to the application.
	modules  map[string]bool
	observer observer
	// blind is the result of Prepare.
	blind error
	// needsTrace is set once a call was ambiguous without the execution trace.
	needsTrace atomic.Bool
}

// NewApplication returns the running program. Its libraries are the standard library, and the
// modules that were downloaded with a version.
func NewApplication() *Application {
	build, _ := debug.ReadBuildInfo()
	return applicationOf(build)
}

// applicationOf accepts nil, for a program that was built without modules.
func applicationOf(build *debug.BuildInfo) *Application {
	a := &Application{modules: map[string]bool{"main": true}}
	if build == nil {
		return a
	}
	for _, module := range build.Deps {
		a.modules[module.Path] = isLocal(module)
	}
	a.modules[build.Main.Path] = true
	return a
}

// isLocal reports whether a module comes from a directory, through a workspace or a replacement.
func isLocal(module *debug.Module) bool {
	if module.Replace != nil {
		module = module.Replace
	}
	return module.Version == "" || module.Version == "(devel)"
}

// Include adds the module of a function to the application. Call it before the first watch.
func (a *Application) Include(function any) {
	pkg := packageOf(nameOf(function))
	module, known := a.moduleOf(pkg)
	if !known {
		module = pkg
	}
	if top, _, _ := strings.Cut(pkg, "/"); !known && !isDomain(top) {
		module = top // or its other packages would pass for the standard library
	}
	a.modules[module] = true
}

// owns reports whether the function of a frame belongs to the application.
func (a *Application) owns(f runtime.Frame) bool {
	pkg := packageOf(f.Function)
	if module, known := a.moduleOf(pkg); known {
		return a.modules[module]
	}
	if top, _, _ := strings.Cut(pkg, "/"); !isDomain(top) {
		return false // the standard library
	}
	// The binary of a test does not list its dependencies, but their files have a version in the path.
	return !strings.Contains(f.File, "@v") && !strings.Contains(f.File, "/vendor/")
}

func isDomain(name string) bool { return strings.Contains(name, ".") }

// moduleOf returns the module with the longest path that contains the package.
func (a *Application) moduleOf(pkg string) (module string, known bool) {
	for module = pkg; module != "." && module != "/"; module = path.Dir(module) {
		if _, known := a.modules[module]; known {
			return module, true
		}
	}
	return "", false
}

// packageOf returns the package of a function such as "gopkg.in/yaml%2ev3.(*parser).peek". An
// external test counts as a part of its package.
func packageOf(function string) string {
	dir, name := path.Split(function)
	name, _, _ = strings.Cut(name, ".")
	name = strings.ReplaceAll(name, "%2e", ".")
	return dir + strings.TrimSuffix(name, "_test")
}

// works reports whether a goroutine has work to finish, even if it is parked at the moment.
func (a *Application) works(s stack) bool {
	if !s.complete {
		return true
	}
	if inTask(s) {
		return true
	}
	i := a.firstFrame(s)
	return i >= 0 && !readsConnection(s, i)
}

// awaitsResponse reports whether the application has called a library that waits to receive, as the clients
// of HTTP, gRPC and databases do. The stack is one at which the trace has shown a wait.
func (a *Application) awaitsResponse(s stack) bool {
	for _, f := range slices.Backward(s.frames) {
		if packageOf(f.Function) != "runtime" {
			return a.firstFrame(s) >= 0 && !a.owns(f) && !isClusterKit(f)
		}
	}
	return false
}

// mayCopy reports whether a goroutine of unknown origin could do the work of a hook. That excludes
// the goroutines that libraries start for themselves, such as those of an HTTP server. An application
// can only start what a library exports, as in "go io.Copy(...)", or ask it to, as in "group.Go(f)".
func (a *Application) mayCopy(s stack) bool {
	switch {
	case !s.complete:
		return true
	case isClusterKit(s.frames[max(0, a.firstFrame(s))]):
		return false
	case a.owns(s.frames[0]):
		return true
	}
	exported, inLiteral := s.beganInExported()
	return exported && (!inLiteral || a.works(s))
}

// module is the path of ClusterKit's module, with a slash at the end.
var module = strings.TrimSuffix(reflect.TypeFor[stack]().PkgPath(), "clusterkit/internal/spawned")

// isClusterKit reports whether a function is one of this library. If its module comes from a
// directory, it counts as a part of the application, but its goroutines still make no hook's copy.
func isClusterKit(f runtime.Frame) bool {
	folder, ok := strings.CutPrefix(packageOf(f.Function)+"/", module)
	if !ok || strings.HasSuffix(f.File, "_test.go") {
		return false
	}
	return folder == "" || slices.ContainsFunc(libraryFolders, func(top string) bool { return strings.HasPrefix(folder, top) })
}

// libraryFolders are those that an application can link, besides the root package.
var libraryFolders = []string{"clusterkit/", "db/", "engine/", "kvstore/", "internal/", "test/kit/"}

// firstFrame returns the index of the outermost function of the application, or -1.
func (a *Application) firstFrame(s stack) int {
	return slices.IndexFunc(s.frames, a.owns)
}

// readsConnection reports whether frame i is a Read that a library has called to read. An
// application may wrap the connections of a library, which then waits there for the next message.
func readsConnection(s stack, i int) bool {
	if i == 0 || !strings.HasSuffix(s.frames[i].Function, ".Read") {
		return false
	}
	caller := s.frames[i-1].Function
	return strings.Contains(caller, "Read")
}

// Goroutine names a goroutine for an operator.
type Goroutine struct {
	// Function is its outermost function of the application, or else the one in which it began.
	Function string
	// Line is where that function is at the moment, such as "copy.go:12".
	Line string
	// Doubt says why it is not certain that the call has started the goroutine, or is "".
	Doubt string
}

func (a *Application) describe(s stack, doubt string) Goroutine {
	f := s.frames[max(0, a.firstFrame(s))]
	return Goroutine{Function: f.Function, Line: fmt.Sprintf("%s:%d", path.Base(f.File), f.Line), Doubt: doubt}
}
