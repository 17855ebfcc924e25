package manual

import (
	"io/fs"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"strings"
	"testing"
)

// webLink matches the address of a file of this repository on the web.
var webLink = regexp.MustCompile(`https://github\.com/skshohagmiah/clusterkit/blob/main/([^\s)]+)`)

// manualOfTheArchive returns the files that make dist puts beside the programs.
func manualOfTheArchive(t *testing.T) fs.FS {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the scripts of make dist need the GNU tools")
	}
	dir := t.TempDir()
	out, err := exec.CommandContext(t.Context(), "../../packaging/manual.sh", dir, "main").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return os.DirFS(dir)
}

func TestLinksOfTheArchiveResolve(t *testing.T) {
	archive := manualOfTheArchive(t)
	for _, broken := range brokenLinks(t, archive) {
		t.Error(broken)
	}
	for _, page := range pagesBelow(t, archive, ".") {
		checkWebLinks(t, page, read(t, archive, page))
	}
}

func TestREADMEOfTheArchiveNamesOnlyWhatItHas(t *testing.T) {
	readme := read(t, manualOfTheArchive(t), "README.md")
	if found := webLink.FindString(readme); found != "" {
		t.Errorf("the archive lacks %s", found)
	}
	runsAProgram := regexp.MustCompile(`^(\w+=\S+ )*\./(kvnode|kvctl|loadtest)\b`)
	blocks := codeBlock.FindAllString(readme, -1)
	if len(blocks) == 0 {
		t.Fatal("the README has no commands")
	}
	for line := range strings.Lines(strings.Join(blocks, "\n")) {
		if !strings.HasPrefix(line, "```") && !runsAProgram.MatchString(line) {
			t.Errorf("no program of the archive runs %q", line)
		}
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
