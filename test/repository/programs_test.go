package repository_test

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/gobuild"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// All nodes name the same owner: at first, while the owner is dead, and after node-1 has
// lost its disk.
func TestFirstProgramOnTheLibrary(t *testing.T) {
	t.Parallel()
	p := newProgram(t)
	if got := p.pasteProgram("docs/library/overview.md", "## Quick start", "hello"); !strings.HasPrefix(got, "hello from node-") {
		t.Fatalf("curl printed %q", got)
	}
	owner := strings.TrimSpace(strings.TrimPrefix(p.commonAnswer("/hello/ann"), "hello from "))
	p.kill(owner)
	if got := p.commonAnswer("/hello/ann"); strings.Contains(got, owner) {
		t.Errorf("%s is dead, but the answer is %q", owner, got)
	}
	p.start(owner)
	p.loseFirstDisk()
	p.commonAnswer("/hello/ann")
}

func TestFirstApplicationOnObjects(t *testing.T) {
	t.Parallel()
	need.Time(t)
	p := newProgram(t)
	if got := p.pasteProgram("docs/store/objects.md", "## Write an application", "bank"); got != "1000\n200\n" {
		t.Errorf("curl printed %q", got)
	}
	status := func(request string) string {
		return p.shell(p.ports.Replace("curl -sL --path-as-is -o /dev/null -w '%{http_code}' " + request))
	}
	const account = "/v1/kv/object/account/ann"
	for _, path := range []string{account, "/accounts/.." + account, "/v1/scan", "/cluster", "/metrics", "/console/"} {
		if private, public := status("localhost:8080"+path), status("localhost:8000"+path); private != "200" || public != "404" {
			t.Errorf("%s has the status %s on HTTP_ADDR, and %s on APP_ADDR", path, private, public)
		}
	}
	if got := status("-X DELETE localhost:8000" + account); got != "404" {
		t.Errorf("deleting an account on APP_ADDR has the status %s", got)
	}
}

// pasteProgram builds the program below a heading of a page, and returns the output of its commands.
func (p *program) pasteProgram(page, heading, name string) string {
	_, text, _ := strings.Cut(p.read(page), heading)
	_, text, _ = strings.Cut(text, "```go\n")
	source, text, _ := strings.Cut(text, "```")
	_, text, _ = strings.Cut(text, "```bash\n")
	commands, _, _ := strings.Cut(text, "```")
	p.build(name, map[string]string{"main.go": source})
	return p.paste(commands)
}

// The commands are those in the package comment of each example.
func TestExamplesSurviveTheLossOfTheFirstDisk(t *testing.T) {
	t.Parallel()
	need.Time(t)
	examples, err := os.ReadDir("examples")
	must(t, err)
	var wg sync.WaitGroup // they mostly wait, so t.Parallel's limit would only cost time
	for _, example := range examples {
		if _, err := os.Stat(filepath.Join("examples", example.Name(), "go.mod")); err == nil {
			continue // a module of its own needs a server, and has its own test
		}
		wg.Go(func() { t.Run(example.Name(), func(t *testing.T) { runExample(t, example.Name()) }) })
	}
	wg.Wait()
}

func runExample(t *testing.T, name string) {
	t.Helper()
	p, sources := newProgram(t), map[string]string{}
	files, err := filepath.Glob(filepath.Join("examples", name, "*.go"))
	must(t, err)
	for _, file := range files {
		sources[filepath.Base(file)] = p.read(file)
	}
	p.build(name, sources)
	commands := strings.Join(regexp.MustCompile(`(?m)^//\t.*\n`).FindAllString(sources["main.go"], -1), "")
	before := p.paste(strings.ReplaceAll(commands, "//\t", ""))
	p.loseFirstDisk()
	if path := "/" + name + "/greeting"; strings.Contains(commands, path) {
		if after := p.commonAnswer(path); before != "hello" || after != "hello" {
			t.Errorf("the greeting was %q, and is now %q", before, after)
		}
	}
}

// program runs a documented program as three processes. Only its ports are changed.
type program struct {
	t     *testing.T
	dir   string
	ports *strings.Replacer
	// These are by node ID.
	addrs, commands map[string]string
	running         map[string]*exec.Cmd
}

func newProgram(t *testing.T) *program {
	t.Helper()
	need.Program(t, "curl")
	called := httptest.NewServer(http.NotFoundHandler()) // by the scheduler
	t.Cleanup(called.Close)
	pairs := []string{"http://localhost:3000", called.URL}
	for _, port := range []string{":8000", ":8001", ":8002", ":8080", ":8081", ":8082", ":9000", ":9001", ":9002", ":9003"} {
		pairs = append(pairs, port, strings.TrimPrefix(freeport.Addr(t), "127.0.0.1"))
	}
	p := &program{
		t: t, dir: t.TempDir(), ports: strings.NewReplacer(pairs...),
		addrs: map[string]string{}, commands: map[string]string{}, running: map[string]*exec.Cmd{},
	}
	t.Cleanup(func() {
		for id := range p.running {
			p.kill(id)
		}
	})
	return p
}

// read returns a file, with free ports in place of the documented ones.
func (p *program) read(file string) string {
	return p.ports.Replace(read(p.t, file))
}

// build compiles the sources, which are by file name, with the packages of this module.
func (p *program) build(name string, sources map[string]string) {
	var paths []string
	for file, text := range sources {
		path := filepath.Join(p.dir, file)
		must(p.t, os.WriteFile(path, []byte(text), 0o600))
		paths = append(paths, path)
	}
	if out, err := gobuild.Command(p.t.Context(), filepath.Join(p.dir, name), paths...).CombinedOutput(); err != nil {
		p.t.Fatalf("%v\n%s", err, out)
	}
}

var nodeCommand = regexp.MustCompile(`^(.*(node-\d).*?(:\d+).*) &\n`)

// paste runs the lines without a pause between them, except for the one that builds the
// program. It returns their output when the cluster has settled.
func (p *program) paste(lines string) string {
	var output strings.Builder
	for line := range strings.Lines(lines) {
		if found := nodeCommand.FindStringSubmatch(line); found != nil {
			id := found[2]
			p.commands[id], p.addrs[id] = found[1], "127.0.0.1"+found[3]
			p.start(id)
		} else if !strings.HasPrefix(line, "go ") {
			output.WriteString(p.shell(line))
		}
	}
	p.settle()
	return output.String()
}

// shell runs a command that must succeed, and returns its standard output.
func (p *program) shell(line string) string {
	p.t.Helper()
	cmd := exec.Command("sh", "-c", line)
	cmd.Dir, cmd.Stderr = p.dir, p.t.Output()
	cmd.Env = append(cmd.Environ(), "XDG_CONFIG_HOME="+p.dir, "GORACE=atexit_sleep_ms=0",
		p.ports.Replace("KVCTL_ENDPOINTS=127.0.0.1:8080,127.0.0.1:8081,127.0.0.1:8082"))
	out, err := cmd.Output()
	if err != nil {
		p.t.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// awaitOutput waits until the process of a node has printed the pattern, and returns its last group.
func (p *program) awaitOutput(id, pattern string) string {
	var found []string
	await.True(p.t, id+" to print "+pattern, func() bool {
		text, _ := os.ReadFile(p.running[id].Stdout.(*os.File).Name())
		found = regexp.MustCompile(pattern).FindStringSubmatch(string(text))
		return found != nil
	})
	return found[len(found)-1]
}

func (p *program) start(id string) {
	log, err := os.CreateTemp(p.dir, "log") // with a pipe, kill would wait for the companion
	must(p.t, err)
	p.t.Cleanup(func() {
		must(p.t, log.Close())
		text, _ := os.ReadFile(log.Name())
		p.t.Logf("%s\n%s", p.commands[id], text)
	})
	cmd := exec.Command("sh", "-c", "exec env "+p.commands[id])
	cmd.Dir, cmd.Stdout, cmd.Stderr = p.dir, log, log
	must(p.t, cmd.Start())
	p.running[id] = cmd
}

func (p *program) kill(id string) {
	_ = p.running[id].Process.Kill()
	_ = p.running[id].Wait() // it was killed
	delete(p.running, id)
}

func (p *program) settle() {
	for _, addr := range p.addrs {
		await.Settled(p.t, addr, 3)
	}
}

// loseFirstDisk restarts node-1 with the same command and no data. It must join the others.
func (p *program) loseFirstDisk() {
	p.settle()
	p.kill("node-1")
	dir := filepath.Join(p.dir, "data-node-1")
	if _, err := os.Stat(dir); err != nil {
		dir = filepath.Join(p.dir, "data", "node-1")
	}
	must(p.t, os.Rename(dir, filepath.Join(p.dir, "lost")))
	p.start("node-1")
	if got, want := p.clusterOf("node-1"), p.clusterOf("node-2"); got != want {
		p.t.Fatalf("node-1 is in the cluster %s, and node-2 in %s", got, want)
	}
}

// clusterOf waits until the node is in a cluster, and returns the UUID.
func (p *program) clusterOf(id string) string {
	var health struct {
		UUID string `json:"cluster_uuid"`
	}
	await.True(p.t, id+" to be in a cluster", func() bool {
		return json.Unmarshal([]byte(await.Get(p.addrs[id], "/health/detailed")), &health) == nil && health.UUID != ""
	})
	return health.UUID
}

// commonAnswer waits until all running nodes give the same answer, and returns it.
func (p *program) commonAnswer(path string) (answer string) {
	await.True(p.t, "all nodes to agree on "+path, func() bool {
		answers := map[string]bool{}
		for id := range p.running {
			answer = await.Get(p.addrs[id], path)
			answers[answer] = true
		}
		return len(answers) == 1 && answer != ""
	})
	return answer
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
