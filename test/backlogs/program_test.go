package backlogs

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
)

// program is a program in testdata.
type program struct {
	// interpreter runs the file called name. Without one, the program is testdata/goprograms.
	interpreter, name string
	// debian lists the packages that the program needs.
	debian string
}

// command returns the command line of the program, without the step. Every program has the step
// "version", which needs no store. The test fails if that step does.
func (p program) command(t *testing.T) []string {
	t.Helper()
	if p.interpreter == "" {
		return []string{buildGoPrograms(t)}
	}
	if !*all {
		t.Skip("make campaigns SUITE=backlogs runs this library")
	}
	// Debian's libraries are for Debian's interpreter, which may not be the first in PATH.
	file := filepath.Join("testdata", p.name)
	for _, interpreter := range []string{p.interpreter, filepath.Join("/usr/bin", p.interpreter)} {
		if version, err := exec.CommandContext(t.Context(), interpreter, file, "version").Output(); err == nil {
			t.Log(strings.TrimSpace(string(version)))
			return []string{interpreter, file}
		}
	}
	t.Fatalf("%s cannot load its library: use apt-get install %s", file, p.debian)
	return nil
}

// buildGoPrograms builds testdata/goprograms, and returns its path. That is a module of its own, so
// that importers of clusterkit do not download asynq.
func buildGoPrograms(t *testing.T) string {
	t.Helper()
	dir, lock, err := gobuild.Lock("backlogs")
	must(t, "lock the cache", err)
	defer lock.Close()
	binary := filepath.Join(dir, "goprograms")
	build := gobuild.Command(t.Context(), binary, ".")
	build.Dir = filepath.Join("testdata", "goprograms")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", build.Dir, err, out)
	}
	return binary
}

// session is a program with the environment of its steps.
type session struct {
	command, env []string
	ledger       string
}

func newSession(t *testing.T, command []string, addr string, size int) session {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	must(t, "split the address", err)
	ledger := filepath.Join(t.TempDir(), "ledger")
	must(t, "create the ledger", os.WriteFile(ledger, nil, 0o600))
	// The program inherits nothing, because a variable such as CELERY_BROKER_URL would send it elsewhere.
	env := []string{"HOST=" + host, "PORT=" + port, "SIZE=" + strconv.Itoa(size), "LEDGER=" + ledger}
	return session{command: command, env: env, ledger: ledger}
}

// run runs a step until it ends or ctx does. It returns the output, which is also part of any error.
func (s session) run(ctx context.Context, step string) (string, error) {
	cmd := exec.CommandContext(ctx, s.command[0], slices.Concat(s.command[1:], []string{step})...)
	cmd.Env = s.env
	out, err := cmd.CombinedOutput()
	const most = 1500
	output := strings.TrimSpace(string(out[max(0, len(out)-most):]))
	if err != nil {
		return output, fmt.Errorf("step %s: %w\n%s", step, err, output)
	}
	return output, nil
}

// tally returns how many of the jobs 0 to jobs-1 have run, and how many of those more than once.
func (s session) tally(t *testing.T, jobs int) (ran, repeated int) {
	t.Helper()
	ledger, err := os.ReadFile(s.ledger)
	must(t, "read the ledger", err)
	runs := make([]int, jobs)
	for line := range strings.Lines(string(ledger)) {
		line, complete := strings.CutSuffix(line, "\n")
		if !complete {
			break
		}
		number, err := strconv.Atoi(line)
		if err != nil || number < 0 || number >= jobs {
			t.Fatalf("the ledger has %q, and there is no such job", line)
		}
		runs[number]++
		switch runs[number] {
		case 1:
			ran++
		case 2:
			repeated++
		}
	}
	return ran, repeated
}
