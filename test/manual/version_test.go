package manual

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const versionScript = "packaging/version.sh"

// debianVersion runs the script of a tree, and returns the version of the Debian package.
func debianVersion(t *testing.T, tree, version string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), filepath.Join(tree, versionScript))
	cmd.Env = append(os.Environ(), "VERSION="+version)
	out, err := cmd.CombinedOutput()
	words := strings.Fields(string(out))
	if err != nil || len(words) != 2 {
		t.Fatalf("%q: %v: %s", version, err, out)
	}
	return words[1]
}

// expectAscending asks dpkg whether each version is an upgrade of the one before it.
func expectAscending(t *testing.T, versions []string) {
	t.Helper()
	for i := 1; i < len(versions); i++ {
		// dpkg only warns about a malformed version.
		out, err := exec.CommandContext(t.Context(), "dpkg", "--compare-versions", versions[i-1], "lt", versions[i]).CombinedOutput()
		if err != nil || len(out) > 0 {
			t.Errorf("dpkg does not sort %s before %s: %v %s", versions[i-1], versions[i], err, out)
		}
	}
}

func needDpkg(t *testing.T) {
	t.Helper()
	if _, err := exec.LookPath("dpkg"); err != nil {
		t.Skip(err)
	}
}

func TestDpkgSortsPreReleasesBeforeTheirRelease(t *testing.T) {
	needDpkg(t)
	var versions []string
	for version := range strings.FieldsSeq(`
		0.2.0 0.2.0-3-gabc1234 0.2.1-0.20260102030405-0123456789ab
		0.3.0-alpha 0.3.0-beta-2 0.3.0-dev 0.3.0-dev+dirty 0.3.0-dev.20260102030405.g0123456789ab
		v0.3.0-rc.1 0.3.0-rc.1-dirty 0.3.0-rc.1-9-gfff1234 0.3.0-rc.1-10-gabc1234 0.3.0-rc.1-10-gabc1234+dirty
		0.3.0-rc.2 0.3.0-rc.10
		v0.3.0 0.3.0+build-7 0.3.0+dirty 0.3.0-1-gabc1234 0.3.0-1-gabc1234-dirty 0.3.1-rc.1 0.3.1 0.10.0`) {
		versions = append(versions, debianVersion(t, "../..", version))
	}
	expectAscending(t, versions)
}

func TestDpkgSortsThePackagesOfAHistoryInItsOrder(t *testing.T) {
	needDpkg(t)
	tree := t.TempDir()
	write := func(file, text string) {
		t.Helper()
		path := filepath.Join(tree, file)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(versionScript, read(t, repository, versionScript))
	write("internal/diagnostic/version.go", "const NextVersion = \"0.3.0\"\n")

	var versions []string
	for i, step := range []string{
		"git init && chmod +x " + versionScript + " && commit", "commit", "commit", "touch changed",
		"commit && git tag v0.3.0-rc.1", "commit", "commit && git tag v0.3.0", "rm changed", "commit",
	} {
		const commit = "commit() { git add . && git -c user.name=test -c user.email=test@example.com commit --allow-empty -m step; }; "
		cmd := exec.CommandContext(t.Context(), "sh", "-c", commit+step)
		cmd.Dir = tree
		path, _ := os.LookupEnv("PATH")
		cmd.Env = []string{"PATH=" + path, fmt.Sprintf("GIT_COMMITTER_DATE=2026-01-02T03:04:%02dZ", i)}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", step, err, out)
		}
		versions = append(versions, debianVersion(t, tree, ""))
	}
	expectAscending(t, versions)
}

func TestMalformedVersionIsRefused(t *testing.T) {
	needDpkg(t)
	for _, version := range []string{"latest", "0.3.0 rc", "0.3.0-", "0.3.0_1"} {
		cmd := exec.CommandContext(t.Context(), "../../"+versionScript)
		cmd.Env = append(os.Environ(), "VERSION="+version)
		if out, err := cmd.CombinedOutput(); err == nil || !strings.Contains(string(out), "is no version") {
			t.Errorf("%q: %v: %s", version, err, out)
		}
	}
}
