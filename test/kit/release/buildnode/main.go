// Command buildnode builds a kvnode for comparisons and upgrades. It runs in the root of the repository.
//
//	go run ./test/kit/release/buildnode VERSION OUTPUT [FILE]
//
// VERSION is a release such as 0.4.0, "last" for the last one, a git revision, or "." for the working
// tree. All versions get the same toolchain and flags. The programs of [release.Build] are
// unsuitable for benchmarks, because they have edits and no inlining.
//
// FILE is a test file of this tree. It becomes a test binary with the packages of VERSION, in place of kvnode.
package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

const (
	workingTree = "."
	lastRelease = "last"
)

func main() {
	if len(os.Args) != 3 && len(os.Args) != 4 {
		fmt.Fprintln(os.Stderr, "usage: buildnode VERSION OUTPUT [FILE]")
		os.Exit(2)
	}
	if err := build(os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		fmt.Fprintln(os.Stderr, "buildnode:", err)
		os.Exit(1)
	}
}

func build(version, output string, testFiles []string) (err error) {
	if version == workingTree {
		return compile(workingTree, output, testFiles)
	}
	commit, err := resolve(version)
	if err != nil {
		return err
	}
	source, err := os.MkdirTemp("", "clusterkit-source-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(source)) }()
	archive := filepath.Join(source, "source.tar")
	if err := run(workingTree, "git", "archive", "--output", archive, commit); err != nil {
		return err
	}
	if err := run(source, "tar", "-xf", archive); err != nil {
		return err
	}
	return compile(source, output, testFiles)
}

// resolve returns the commit of a release or a git revision.
func resolve(version string) (string, error) {
	revision := version
	var numbers []string
	for _, r := range release.All {
		numbers = append(numbers, r.Number)
		if r.Number == version || version == lastRelease {
			revision = r.Commit
		}
	}
	commit, err := exec.Command("git", "rev-parse", "--verify", "--end-of-options", revision+"^{commit}").Output()
	if err != nil {
		return "", fmt.Errorf("git cannot find %q (%w): use a release (%s), a git revision, or %q for the working tree; a shallow clone needs git fetch --unshallow",
			version, err, strings.Join(numbers, ", "), workingTree)
	}
	return strings.TrimSpace(string(commit)), nil
}

func compile(source, output string, testFiles []string) error {
	output, err := filepath.Abs(output)
	if err != nil {
		return err
	}
	// With -trimpath, Go's build cache works although the source directory changes.
	if len(testFiles) == 0 {
		return run(source, "go", "build", "-trimpath", "-buildvcs=false", "-o", output, "./cmd/kvnode")
	}
	file, err := filepath.Abs(testFiles[0])
	if err != nil {
		return err
	}
	return run(source, "go", "test", "-c", "-vet=off", "-trimpath", "-buildvcs=false", "-o", output, file)
}

func run(dir, program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	cmd.Env = release.Environ()
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%v: %w\n%s", cmd, err, out)
	}
	return nil
}
