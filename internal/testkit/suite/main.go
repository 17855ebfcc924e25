// Command suite runs one suite of tests with `go test`, and prints a summary. It covers the modules
// in tools.work, and runs in the root of the repository.
//
//	go run ./internal/testkit/suite NAME [./DIRECTORY ...] [flags of go test]
//
// The source of a test decides which suites have it:
//
//	short     every test
//	long      a test that calls short.Skip
//	heavy     a test that calls short.Heavy
//	repeats   a test that -short only shortens, because it calls testing.Short or rapid.Check
//	compat    a test whose file needs this build tag; likewise planted, convict and bench
//	any name  a test with the line //suite:NAME in its doc comment
//
// A call in a helper of the same package counts too. The command fails if a test would run in
// no suite, or if no test runs. The Makefile has the flags of each suite. With -v, the output of
// the tests replaces the summary.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// wrapFlag makes this program run one test binary: see [runBinary].
const wrapFlag = "-wrap"

// These options only save time, mostly by avoiding page faults. Those take a quarter of the CPU time
// of a test whose nodes each allocate a memtable of Badger.
const (
	// By default, a process waits a second before it exits. The detector also remaps its own memory for
	// each allocation above 64 KiB, and uses no huge pages for it.
	raceOptions = "atexit_sleep_ms=0 clear_shadow_mmap_threshold=100000000 no_huge_pages_for_shadow=0"
	// With this, the kernel takes free pages of the heap only when it needs them.
	runtimeOptions = "madvdontneed=0"
)

func main() {
	var err error
	switch args := os.Args[1:]; {
	case len(args) == 0:
		err = errors.New("usage: suite NAME [./DIRECTORY ...] [flags of go test]")
	case args[0] == wrapFlag:
		err = runBinary(args[1], args[2], args[3], args[4:])
	default:
		err = runSuite(args[0], args[1:], os.Getenv("GOFLAGS"), os.Getenv("GODEBUG"), os.Getenv("CGO_ENABLED"))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

// runSuite runs `go test` on the packages that have tests of the suite. goflags, godebug and cgo are the
// caller's GOFLAGS, GODEBUG and CGO_ENABLED.
func runSuite(suite string, args []string, goflags, godebug, cgo string) error {
	roots, args := splitDirectories(args)
	dirs, err := packagesOf(suite, roots)
	if err != nil {
		return err
	}
	self, err := os.Executable()
	if err != nil {
		return err
	}
	workspace, err := filepath.Abs(workspaceFile)
	if err != nil {
		return err
	}

	wrapper := fmt.Sprintf("'%s' %s %s CGO_ENABLED=%s", self, wrapFlag, suite, cgo)
	// The linter runs vet. Here it would analyze every dependency again.
	cmd := exec.Command("go", "test", "-count=1", "-vet=off", "-exec", wrapper)
	if slices.Contains(buildTags, suite) {
		cmd.Args = append(cmd.Args, "-tags", suite)
	}
	cmd.Stderr = os.Stderr
	cmd.Env = append(os.Environ(),
		"GOFLAGS=-ldflags=-w "+goflags, // the programs that tests build link faster without DWARF
		"GORACE="+raceOptions,
		"GODEBUG="+runtimeOptions+","+godebug,
		"GOWORK="+workspace,
	)
	if slices.Contains(args, "-race") {
		cmd.Env = append(cmd.Env, "CGO_ENABLED=1") // the race detector needs cgo
	}
	if slices.Contains(args, "-v") {
		cmd.Args = slices.Concat(cmd.Args, dirs, args)
		return relay(cmd)
	}
	cmd.Args = slices.Concat(cmd.Args, []string{"-json"}, dirs, args)
	return summarize(cmd)
}

// splitDirectories separates the arguments that name directories from the flags.
func splitDirectories(args []string) (dirs, flags []string) {
	for i, arg := range args {
		isPattern := i > 0 && (args[i-1] == "-run" || args[i-1] == "-skip")
		if !isPattern && (arg == "." || strings.HasPrefix(arg, "./")) {
			dirs = append(dirs, arg)
		} else {
			flags = append(flags, arg)
		}
	}
	return dirs, flags
}

// relay runs `go test -v`, and prints its output.
func relay(cmd *exec.Cmd) error {
	output, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	var a activity
	if err := errors.Join(a.copyLines(os.Stdout, output), output.Close(), cmd.Wait()); err != nil {
		return err
	}
	return a.check()
}

// summarize runs `go test -json`, and prints its results.
func summarize(cmd *exec.Cmd) error {
	events, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	r := newReport(os.Stdout)
	if err := errors.Join(r.read(events), events.Close()); err != nil {
		return errors.Join(err, cmd.Wait())
	}
	err = cmd.Wait()
	r.printTimes(cpuSeconds(cmd))
	if !r.printResult() && err == nil {
		return errors.New("the suite failed")
	}
	return err
}

// runBinary runs the tests of the suite in one test binary, and prints its CPU time.
// `go test` calls it in the directory of the package. So each package has its own list of
// tests, although two packages may use the same name.
//
// cgoSetting, such as "CGO_ENABLED=0", restores what [runSuite] may have changed for the race detector.
// The programs that the tests build then share their compiled packages with `make build`.
func runBinary(suite, cgoSetting, binary string, args []string) error {
	cmd := exec.Command(binary)
	if suite != shortSuite {
		tests, err := readPackage(".")
		if err != nil {
			return err
		}
		cmd.Args = append(cmd.Args, "-test.run=^("+strings.Join(namesIn(suite, tests), "|")+")$")
	}
	cmd.Args = append(cmd.Args, args...)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	// Tests also run the go command in trees outside the workspace, such as those of releases.
	cmd.Env = append(os.Environ(), cgoSetting, "GOWORK=")
	err := cmd.Run()
	if cmd.ProcessState != nil {
		fmt.Printf(cpuLine, cpuSeconds(cmd))
	}
	return err
}

// cpuSeconds returns the CPU time of an ended command, and of the processes that it waited for.
func cpuSeconds(cmd *exec.Cmd) float64 {
	return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
}
