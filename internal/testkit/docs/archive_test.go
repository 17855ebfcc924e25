package docs

import (
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"testing"
)

// webLink matches the address of a file of this repository on the web.
var webLink = regexp.MustCompile(`https://github\.com/skshohagmiah/clusterkit/blob/main/([^\s)]+)`)

func TestLinksOfTheArchiveResolve(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("the scripts of make dist need the GNU tools")
	}
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "../../../packaging/manual.sh", dir, "main").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	archive := os.DirFS(dir)
	for _, broken := range brokenLinks(t, archive) {
		t.Error(broken)
	}
	for _, page := range pagesBelow(t, archive, ".") {
		checkWebLinks(t, page, read(t, archive, page))
	}
}

// The Debian package contains no manual. Its files link to the one on the web.
func TestLinksOfTheDebianPackageResolve(t *testing.T) {
	for _, file := range []string{"packaging/kvnode.service", "packaging/kvnode.default", "packaging/kvnode.conf"} {
		checkWebLinks(t, file, read(t, repository, file))
	}
}

// checkWebLinks checks that the repository has the files whose web addresses are in text.
func checkWebLinks(t *testing.T, file, text string) {
	t.Helper()
	for _, found := range webLink.FindAllStringSubmatch(text, -1) {
		if !resolves(t, repository, "README.md", found[1]) {
			t.Errorf("%s: %s does not exist", file, found[0])
		}
	}
}
