package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strings"
)

// goPackage is a package in the output of go list.
type goPackage struct {
	// ImportPath has a suffix if the package is compiled for a test: "a/b [a/b.test]".
	ImportPath string
	Dir        string
	// GoFiles are relative to Dir, unless they are generated.
	GoFiles, TestGoFiles, XTestGoFiles []string
	Imports                            []string
	// ImportMap has the ImportPath of those imports in the source that differ from it.
	ImportMap map[string]string
	// DepOnly is set if no pattern names the package.
	DepOnly bool
}

// list runs go list in a directory, for a platform such as "darwin/arm64".
func list(dir, platform string, args ...string) ([]goPackage, error) {
	const fields = "-json=ImportPath,Dir,GoFiles,TestGoFiles,XTestGoFiles,Imports,ImportMap,DepOnly"
	goos, goarch, _ := strings.Cut(platform, "/")
	cmd := exec.Command("go", append([]string{"list", "-race=false", fields}, args...)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH="+goarch, "CGO_ENABLED=0")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("list the packages for %s: %w\n%s", platform, err, &stderr)
	}
	var packages []goPackage
	for decoder := json.NewDecoder(bytes.NewReader(out)); decoder.More(); {
		var p goPackage
		if err := decoder.Decode(&p); err != nil {
			return nil, err
		}
		packages = append(packages, p)
	}
	return packages, nil
}
