package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"syscall"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/freeport"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// fullPipe returns a pipe in which the next write blocks.
func fullPipe(t *testing.T) (r, w *os.File) {
	t.Helper()
	r, w, err := os.Pipe()
	must(t, err)
	t.Cleanup(func() {
		_ = r.Close()
		_ = w.Close()
	})
	fd := int(w.Fd())
	must(t, syscall.SetNonblock(fd, true))
	for err == nil {
		_, err = syscall.Write(fd, []byte("\n"))
	}
	must(t, syscall.SetNonblock(fd, false))
	return r, w
}

// startWriting starts a node in a process of its own, with stdout and stderr in w.
func startWriting(t *testing.T, env environment, w *os.File) *exec.Cmd {
	t.Helper()
	self, err := os.Executable()
	must(t, err)
	cmd, _ := process(t, self, env)
	cmd.Stdout, cmd.Stderr = w, w
	must(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	return cmd
}

// awaitAnswer repeats a request until it succeeds with an answer that matches the pattern.
func awaitAnswer(t *testing.T, env environment, method, path, pattern string) {
	t.Helper()
	want := regexp.MustCompile(pattern)
	await.NoError(t, fmt.Sprintf("%s %s to answer %q", method, path, pattern), func() error {
		status, answer, err := send(t, env, "", method, path, "")
		if err == nil && (status >= http.StatusMultipleChoices || !want.MatchString(answer)) {
			return fmt.Errorf("%d %.2000s", status, answer)
		}
		return err
	})
}

func wantCleanStop(t *testing.T, node *exec.Cmd) {
	t.Helper()
	must(t, node.Process.Signal(syscall.SIGTERM))
	must(t, node.Wait())
}

func TestClusterFailsOverWhileNothingReadsItsLogs(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r, w := fullPipe(t)
	first := valid(t).with("REPLICATION_FACTOR", "3", "PARTITION_COUNT", "6", "LOG_LEVEL", "debug")
	leader := startWriting(t, first, w)
	var last *exec.Cmd
	for _, id := range []string{"node-2", "node-3"} {
		last = startWriting(t, valid(t).with("NODE_ID", id, "BOOTSTRAP", "false", "JOIN_ADDR", first["HTTP_ADDR"], "PARTITION_COUNT", "6", "REPLICATION_FACTOR", "3"), w)
	}
	awaitAnswer(t, first, http.MethodGet, "/metrics", `(?s)"under_replicated"} 0.*raft_servers{suffrage="voter"} 3`)
	must(t, last.Process.Kill())
	for i := range 30 {
		awaitAnswer(t, first, http.MethodPut, fmt.Sprint("/v1/kv/key-", i), "")
	}

	log := new(output)
	go io.Copy(log, r) //nolint:errcheck // it ends when the pipe is closed
	wantCleanStop(t, leader)
	awaitLog(t, log, `msg="node is listening" node=node-1`, 1)
	awaitLog(t, log, "msg=stopping", 1)
}

func TestNodeExitsWhileNothingReadsItsOutput(t *testing.T) {
	need.Time(t)
	t.Parallel()
	_, w := fullPipe(t)
	refused := startWriting(t, valid(t).with("WEIGHT", "heavy"), w)
	env := firstNode(t)
	node := startWriting(t, env, w)
	awaitAnswer(t, env, http.MethodPut, "/v1/kv/key", "")
	wantCleanStop(t, node)
	if err := refused.Wait(); refused.ProcessState.ExitCode() != exitUsage {
		t.Errorf("a bad setting: %v", err)
	}
}

func TestNodeOutlivesTheReaderOfItsOutput(t *testing.T) {
	need.Time(t)
	t.Parallel()
	r, w := fullPipe(t)
	must(t, r.Close())
	env := firstNode(t)
	node := startWriting(t, env, w)
	awaitAnswer(t, env, http.MethodPut, "/v1/kv/key", "")
	awaitAnswer(t, env, http.MethodGet, "/metrics", `\nclusterkit_log_lines_dropped_total [1-9]`)
	wantCleanStop(t, node)
}

// firstNode returns the environment of a node that prints its welcome to stdout.
func firstNode(t *testing.T) environment {
	t.Helper()
	return environment{"HTTP_ADDR": freeport.Addr(t), "RAFT_ADDR": freeport.Addr(t), "DATA_DIR": t.TempDir(), "COMPANION": "false"}
}
