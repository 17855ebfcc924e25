package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/release"
	"github.com/skshohagmiah/clusterkit/internal/short"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

const (
	secret      = "0123456789abcdefghij"
	placeholder = "# paste the token here"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func awaitLog(t *testing.T, log *output, text string, times int) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); strings.Count(log.String(), text) < times; <-time.After(10 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("the log lacks %q:\n%s", text, log)
		}
	}
}

// ask sends a request with a token of the cluster, or "". It retries while the node is unavailable.
func ask(t *testing.T, env environment, token, method, path, body string) (string, error) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true}
	_, err := identity.Login{JoinToken: token}.Prepare(transport)
	must(t, err)
	for deadline := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		req, err := http.NewRequestWithContext(t.Context(), method, "http://"+env["HTTP_ADDR"]+path, strings.NewReader(body))
		must(t, err)
		resp, err := transport.RoundTrip(req)
		if err != nil {
			return "", err
		}
		answer, err := io.ReadAll(resp.Body)
		if resp.Body.Close(); resp.StatusCode != http.StatusServiceUnavailable || time.Now().After(deadline) {
			return string(answer), err
		}
	}
}

// status returns the answer with the warnings. The node must have the token.
func status(t *testing.T, env environment, token string) string {
	t.Helper()
	answer, err := ask(t, env, token, http.MethodGet, api.PathPartitionStates, "")
	must(t, err)
	return answer
}

func TestNewNodeNeverTakesACommentForItsToken(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	dir := t.TempDir()
	env := valid(t).with("DATA_DIR", "", "ANONYMOUS", "false # with users", "JOIN_TOKEN", placeholder,
		"CONFIG_FILE", settingsFile(t, "JOIN_TOKEN= "+placeholder, "export DATA_DIR='"+dir+"' # fast"))
	for range 2 {
		_, stop := start(t, env)
		created, err := os.ReadFile(filepath.Join(dir, tokenFile))
		must(t, err)
		if got := status(t, env, string(created)); strings.Contains(got, "JOIN_TOKEN") {
			t.Errorf("a new node warns: %s", got)
		}
		stop()
	}
}

func TestUpgradedNodeKeepsItsValues(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	old := release.Build(t, release.Protocol1, "cmd/kvnode")
	create := func(t *testing.T, env environment, token string) {
		cmd, log := process(t, old, env)
		must(t, cmd.Start())
		awaitLog(t, log, "node is listening", 1)
		status(t, env, token)
		must(t, cmd.Process.Signal(syscall.SIGTERM))
		must(t, cmd.Wait())
	}
	t.Run("settings", func(t *testing.T) {
		t.Parallel()
		dir := filepath.Join(t.TempDir(), "data")
		env := valid(t).with("DATA_DIR", "", "ZONE", "a # left",
			"CONFIG_FILE", settingsFile(t, "JOIN_TOKEN= "+placeholder, `DATA_DIR="`+dir+`" # fast`, "CLUSTER_NAME='prod'", `NODE_NAME="one`))
		create(t, env, placeholder)
		for _, renamed := range []bool{false, false, true} {
			if renamed {
				must(t, os.Rename(dir+`" # fast`, dir))
			}
			log, stop := start(t, env.with("BOOTSTRAP", ""))
			for _, said := range []string{status(t, env, placeholder), log.String()} {
				for word, want := range map[string]bool{"JOIN_TOKEN or": true, "ZONE:": true, "CLUSTER_NAME:": true, "DATA_DIR:": !renamed, "paste": false} {
					if strings.Contains(said, word) != want {
						t.Errorf("mentions %q: %v, want %v: %s", word, !want, want, said)
					}
				}
			}
			stop()
		}
	})
	t.Run("token file that is then replaced", func(t *testing.T) {
		t.Parallel()
		const literal, next = placeholder + "\n" + secret, "the-next-token-of-the-cluster"
		env := valid(t).with("JOIN_TOKEN_FILE", settingsFile(t, literal))
		create(t, env, literal)
		log, stop := start(t, env)
		defer stop()
		for i, step := range []struct {
			file, token string
			warns       bool
		}{
			{literal + "," + next, literal, true},
			{next + "," + literal, literal + "," + next, true},
			{placeholder + "\n" + next, next, false},
		} {
			must(t, os.Rename(settingsFile(t, step.file), env["JOIN_TOKEN_FILE"]))
			awaitLog(t, log, "token replaced", i+1)
			if got := status(t, env, step.token); strings.Contains(got, "JOIN_TOKEN") != step.warns {
				t.Errorf("step %d: %s", i, got)
			}
		}
	})
}

func TestErrorsDoNotShowTheToken(t *testing.T) {
	for _, line := range []string{secret, secret + "==", "JOIN_TOKEN " + secret, "JOIN_TOKEN: " + secret + "=", `JOIN_TOKEN="` + secret} {
		var said output
		code := run(t.Context(), []string{"config"}, valid(t).with("CONFIG_FILE", settingsFile(t, line)).getenv, &said, &said)
		if code != exitUsage || strings.Contains(said.String(), secret) || !strings.Contains(said.String(), "kvnode.conf:1") {
			t.Errorf("%q: exit code %d: %s", line, code, &said)
		}
	}
}

func TestTokenFileWithoutAToken(t *testing.T) {
	wantRefusal(t, valid(t).with("JOIN_TOKEN_FILE", settingsFile(t, placeholder)), nil, exitUsage, "JOIN_TOKEN_FILE", "no token")
	wantRefusal(t, valid(t).with("JOIN_TOKEN_FILE", settingsFile(t), "ANONYMOUS", "false"), nil, exitUsage, "JOIN_TOKEN_FILE", "is empty")
}
