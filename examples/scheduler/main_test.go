package main

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
)

// TestMain runs the program itself if a test has started this binary for that.
func TestMain(m *testing.M) {
	if os.Getenv("RUN_SCHEDULER") != "" {
		main()
		return
	}
	os.Exit(m.Run())
}

// service is the service that the scheduler calls. It checks the tokens.
type service struct {
	t     *testing.T
	mu    sync.Mutex
	token map[string]uint64
	node  map[string]string
	calls map[string]int
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	token, err := strconv.ParseUint(r.Header.Get("Fencing-Token"), 10, 64)
	s.mu.Lock()
	defer s.mu.Unlock()
	path, node := r.URL.Path, r.UserAgent()
	if err != nil || token == s.token[path] && node != s.node[path] && s.node[path] != "" {
		s.t.Errorf("%s: called by %q with the token %d, by %q before: %v", path, node, token, s.node[path], err)
	}
	if token < s.token[path] {
		http.Error(w, "another node has taken over", http.StatusConflict)
		return
	}
	s.token[path], s.node[path] = token, node
	s.calls[path]++
}

// each reports whether the condition holds for every path.
func (s *service) each(paths []string, holds func(path string) bool) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return !slices.ContainsFunc(paths, func(path string) bool { return !holds(path) })
}

// Three processes share the URLs. When one of them is killed, the other two call its
// URLs.
func TestSchedulerSurvivesAKill(t *testing.T) {
	s := &service{t: t, token: map[string]uint64{}, node: map[string]string{}, calls: map[string]int{}}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	paths := []string{"/a", "/b", "/c", "/d", "/e", "/f", "/g", "/h"}
	var urls []string
	for _, path := range paths {
		urls = append(urls, server.URL+path)
	}
	dir, addrs := t.TempDir(), []string{freeport.Addr(t), freeport.Addr(t), freeport.Addr(t)}
	processes := map[string]*exec.Cmd{}
	for i, id := range []string{"node-1", "node-2", "node-3"} {
		args := []string{"-id", id, "-http", addrs[i], "-raft", freeport.Addr(t), "-join", strings.Join(addrs, ","), "-every", "50ms"}
		cmd := exec.Command(os.Args[0], append(args, urls...)...)
		cmd.Dir, cmd.Env, cmd.Stderr = dir, append(os.Environ(), "RUN_SCHEDULER=1"), t.Output()
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Signal(syscall.SIGTERM)
			_ = cmd.Wait() // one was killed
		})
		processes["scheduler on "+id] = cmd
	}
	await.Settled(t, addrs[0], 3)
	await.True(t, "a call of each URL", func() bool {
		return s.each(paths, func(path string) bool { return s.calls[path] > 0 })
	})

	s.mu.Lock()
	victim, before := s.node["/a"], maps.Clone(s.calls)
	s.mu.Unlock()
	if err := processes[victim].Process.Kill(); err != nil {
		t.Fatal(err)
	}
	await.True(t, "further calls of all URLs, none by "+victim, func() bool {
		return s.each(paths, func(path string) bool { return s.node[path] != victim && s.calls[path] > before[path]+10 })
	})
}
