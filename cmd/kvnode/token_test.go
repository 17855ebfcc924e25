package main

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/test/kit/await"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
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
	await.NoError(t, text, func() error {
		if logged := log.String(); strings.Count(logged, text) < times {
			return fmt.Errorf("the log has:\n%s", logged)
		}
		return nil
	})
}

// ask sends a request with a token of the cluster, or "". It retries while the node is unavailable.
func ask(t *testing.T, env environment, token, method, path, body string) (answer string, err error) {
	t.Helper()
	await.True(t, "an available node", func() bool {
		var status int
		status, answer, err = send(t, env, token, method, path, body)
		return status != http.StatusServiceUnavailable
	})
	return answer, err
}

// send sends a request once.
func send(t *testing.T, env environment, token, method, path, body string) (status int, answer string, err error) {
	t.Helper()
	transport := &http.Transport{DisableKeepAlives: true}
	_, err = identity.Login{JoinToken: token}.Prepare(transport)
	must(t, err)
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+env["HTTP_ADDR"]+path, strings.NewReader(body))
	must(t, err)
	client := &http.Client{Transport: transport, Timeout: 30 * time.Second}
	resp, err := client.Do(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp.StatusCode, string(text), err
}

// status returns the answer with the warnings. The node must have the token.
func status(t *testing.T, env environment, token string) string {
	t.Helper()
	answer, err := ask(t, env, token, http.MethodGet, kvwire.PathPartitionStates, "")
	must(t, err)
	return answer
}

func TestNewNodeNeverTakesACommentForItsToken(t *testing.T) {
	need.Time(t)
	t.Parallel()
	dir := t.TempDir()
	env := valid(t).with("DATA_DIR", "", "ANONYMOUS", "false",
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

func TestErrorsDoNotShowTheToken(t *testing.T) {
	for _, line := range []string{secret, secret + "==", "JOIN_TOKEN " + secret, "JOIN_TOKEN:" + secret + "=", `JOIN_TOKEN="` + secret} {
		var said output
		code := run(t.Context(), []string{"config"}, valid(t).with("CONFIG_FILE", settingsFile(t, line)), &said, &said)
		if code != exitUsage || strings.Contains(said.String(), secret) || !strings.Contains(said.String(), "kvnode.conf:1") {
			t.Errorf("%q: exit code %d: %s", line, code, &said)
		}
	}
}

func TestTokenFileWithoutAToken(t *testing.T) {
	wantRefusal(t, valid(t).with("JOIN_TOKEN_FILE", settingsFile(t, placeholder)), nil, exitUsage, "JOIN_TOKEN_FILE", "no token")
	wantRefusal(t, valid(t).with("JOIN_TOKEN_FILE", settingsFile(t), "ANONYMOUS", "false"), nil, exitUsage, "JOIN_TOKEN_FILE", "is empty")
}
