package repository_test

import (
	"bufio"
	"fmt"
	"go/format"
	"io"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

var (
	// fenced matches a block of code, with its language.
	fenced = regexp.MustCompile("(?s)```(\\w+)\n(.*?)```")
	// fileName matches the first line of a block that the reader saves, such as "// main.go".
	fileName = regexp.MustCompile(`^(?://|#) (\w+\.\w+)\n`)
	// onlyLooks matches a block of one command that changes nothing, so a reader may repeat it.
	onlyLooks = regexp.MustCompile(`^(ask localhost|\./kvctl partition ls).*\n$`)
	// varyingNumber matches the numbers of an output that differ between runs. A number at the
	// beginning of a line is a count, which must be exact.
	varyingNumber = regexp.MustCompile(`(\D)\d[\d.]*`)
)

// The test follows the page from top to bottom in one shell, as a reader does. It saves each file,
// runs each block of commands, and compares what they print with the block of text that follows.
func TestTheTutorialPrintsWhatItShows(t *testing.T) {
	need.FullSpeed(t)
	t.Parallel()
	need.Program(t, "curl")
	page, err := os.ReadFile("docs/start/tutorial.md")
	must(t, err)
	replacements := []string{"~/", t.TempDir() + "/"}
	for _, port := range []string{":8101", ":8102", ":8103", ":8104", ":9101", ":9102", ":9103", ":9104"} {
		replacements = append(replacements, port, strings.TrimPrefix(freeport.Addr(t), "127.0.0.1"))
	}
	text := strings.NewReplacer(replacements...).Replace(string(page))

	terminal := newTerminal(t)
	var commands, printed string
	for _, block := range fenced.FindAllStringSubmatch(text, -1) {
		language, content := block[1], block[2]
		switch file := fileName.FindStringSubmatch(content); {
		case file != nil:
			checkFormat(t, file[1], content)
			terminal.run(fmt.Sprintf("cat >%s <<'END'\n%sEND\n", file[1], content))
		case language == "bash":
			commands = content
			printed = terminal.run(commands)
		case language != "text":
			t.Fatalf("a reader cannot tell what to do with this block:\n%s", content)
		case onlyLooks.MatchString(commands):
			await.True(t, commands+"to print\n"+content, func() bool { return shows(content, terminal.run(commands)) })
		case !shows(content, printed):
			t.Fatalf("%s\nprinted\n%s\nbut the page shows\n%s", commands, printed, content)
		}
	}
	if printed == "" {
		t.Error("the last step has printed nothing")
	}
}

func TestOutputsAreComparedWithoutTheirVaryingNumbers(t *testing.T) {
	for _, test := range []struct {
		shown, printed string
		want           bool
	}{
		{"node-1  ok\nnode-2 down\n", "node-3 down\nnode-2 ok\n", true},
		{"100\n", "99\n", false},
		{"stored\n", "stored\nstored\n", false},
		{"100\n...\n57%\n...\ndone\n", "100\n12%\ndone\n", true},
		{"100\n...\ndone\n", "100\n12%\n", false},
	} {
		if got := shows(test.shown, test.printed); got != test.want {
			t.Errorf("shows(%q, %q) = %v", test.shown, test.printed, got)
		}
	}
}

// shows reports whether a command has printed the lines that the page shows, in any order. If the
// page shortens the output with "...", only the lines before and after all gaps must be there.
func shows(shown, printed string) bool {
	want, got := steadyLines(shown), steadyLines(printed)
	if !slices.Contains(want, "...") {
		slices.Sort(want)
		slices.Sort(got)
		return slices.Equal(want, got)
	}
	parts := strings.Split(shown, "...\n")
	for _, line := range steadyLines(parts[0] + parts[len(parts)-1]) {
		if !slices.Contains(got, line) {
			return false
		}
	}
	return true
}

// steadyLines returns the lines of an output without what varies: numbers, and the widths of columns.
func steadyLines(output string) (lines []string) {
	for line := range strings.Lines(output) {
		line = strings.Join(strings.Fields(line), " ")
		lines = append(lines, varyingNumber.ReplaceAllString(line, "${1}N"))
	}
	return lines
}

func checkFormat(t *testing.T, name, source string) {
	t.Helper()
	if !strings.HasSuffix(name, ".go") {
		return
	}
	if formatted, err := format.Source([]byte(source)); err != nil || string(formatted) != source {
		t.Errorf("gofmt would change %s: %v", name, err)
	}
}

// terminal is a shell that keeps its directory, variables and background jobs between commands.
type terminal struct {
	t      *testing.T
	input  io.Writer
	output *bufio.Reader
}

// The shell prints these lines after a command that has failed, and after each block of commands.
const (
	commandFailed = "a command has failed\n"
	blockEnded    = "the block has ended\n"
)

func newTerminal(t *testing.T) *terminal {
	t.Helper()
	cmd := exec.Command("bash")
	cmd.Stderr = t.Output()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Env = append(cmd.Environ(), "XDG_CONFIG_HOME="+t.TempDir())
	input, err := cmd.StdinPipe()
	must(t, err)
	output, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // the shell and its nodes
		_ = cmd.Wait()                                      // it was killed
	})
	shell := &terminal{t: t, input: input, output: bufio.NewReader(output)}
	shell.run(fmt.Sprintf("trap 'printf %q' ERR\n", commandFailed))
	// The flags save the time for vet and for symbols, as in the other tests that build programs.
	shell.run(`export GOFLAGS="$GOFLAGS -vet=off -ldflags=-w"` + "\n")
	return shell
}

// run returns the standard output of the commands, which must all succeed.
func (s *terminal) run(commands string) string {
	s.t.Helper()
	_, err := fmt.Fprintf(s.input, "%sprintf %q\n", commands, blockEnded)
	must(s.t, err)
	var printed strings.Builder
	for {
		line, err := s.output.ReadString('\n')
		must(s.t, err)
		if strings.HasSuffix(line, commandFailed) {
			s.t.Fatalf("%s\nfailed after it had printed\n%s", commands, &printed)
		}
		if rest, ended := strings.CutSuffix(line, blockEnded); ended {
			return printed.String() + rest
		}
		printed.WriteString(line)
	}
}
