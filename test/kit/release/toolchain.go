package release

import (
	"go/version"
	"os"
	"runtime"
)

// toolchain is a Go that compiles all releases. Go 1.27 does not: it lacks names that their
// version of the module go-json-experiment/json refers to.
const toolchain = "go1.26.8"

// Environ returns the environment for a go command that compiles a release. If the test runs
// with a newer version of Go, the command downloads the older one through the module proxy.
func Environ() []string {
	// Another patch of the same version will do, and shares the compiled dependencies with this tree.
	if version.Lang(runtime.Version()) == version.Lang(toolchain) {
		return os.Environ()
	}
	return append(os.Environ(), "GOTOOLCHAIN="+toolchain)
}
