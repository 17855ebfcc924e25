package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// wantJSON checks that each line is a log record, and that the messages contain the texts.
func wantJSON(t *testing.T, lines *output, texts ...string) {
	t.Helper()
	var messages strings.Builder
	for line := range strings.Lines(lines.String()) {
		var record struct {
			Time       time.Time
			Level, Msg string
		}
		if err := json.Unmarshal([]byte(line), &record); err != nil || record.Time.IsZero() || record.Level == "" {
			t.Errorf("not a record: %s: %v", line, err)
		}
		messages.WriteString(record.Level + " " + record.Msg + "\n")
	}
	for _, text := range texts {
		if !strings.Contains(messages.String(), text) {
			t.Errorf("no message has %q:\n%s", text, lines)
		}
	}
}

// This test is not parallel, because it uses the logger of package log.
func TestEveryLineOfANodeIsJSON(t *testing.T) {
	env := firstNode(t).with("LOG_FORMAT", "json", "LOG_LEVEL", "debug", "JOIN_ADDRS", "127.0.0.1:1")
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	stdout, stderr := new(output), new(output)
	code := make(chan int, 1)
	go func() { code <- run(ctx, nil, env, stdout, stderr) }()
	awaitLog(t, stdout, "Cluster is ready", 1)
	log.Print("from a library")
	stop()
	if got := <-code; got != exitOK {
		t.Errorf("exit code %d", got)
	}
	wantJSON(t, stdout, "INFO node-1 is ready", "INFO Cluster is ready")
	wantJSON(t, stderr, "DEBUG raft: ", "WARN the environment variable JOIN_ADDRS", "ERROR from a library", "INFO stopping")
}

func TestErrorInAnotherSettingIsJSON(t *testing.T) {
	inEnvironment := valid(t).with("LOG_FORMAT", "JSON")
	for want, tc := range map[string]struct {
		env  environment
		args []string
	}{
		"BOOTSTRAP":       {env: inEnvironment.with("BOOTSTRAP", "maybe")},
		"CONFIG_FILE":     {env: inEnvironment.with("CONFIG_FILE", t.TempDir())},
		"no setting ZOEN": {env: valid(t).with("CONFIG_FILE", settingsFile(t, "ZOEN=a\nLOG_FORMAT=json"))},
		"WEIGHT":          {env: valid(t), args: []string{"--weight=heavy", "--log-format=json"}},
		"unknown flag":    {env: inEnvironment, args: []string{"--join"}},
		"unknown command": {env: inEnvironment, args: []string{"start"}},
	} {
		stderr := new(output)
		if code := run(t.Context(), tc.args, tc.env, io.Discard, stderr); code != exitUsage {
			t.Errorf("%s: exit code %d", want, code)
		}
		wantJSON(t, stderr, "ERROR kvnode: ", want)
	}
	wantRefusal(t, valid(t).with("LOG_FORMAT", "xml"), nil, exitUsage, "LOG_FORMAT", "use text or json")
}

func TestValuesInJSONLogs(t *testing.T) {
	var line strings.Builder
	slog.New(logJSON.handler(&line, slog.LevelInfo)).Info("slow", "took", 1500*time.Millisecond, "key", []byte("é\n\u009b\u202e\U000e0001"))
	const want = `"took":1.5,"key":"é\n\u009b\u202e\udb40\udc01"}` + "\n"
	if !strings.HasSuffix(line.String(), want) {
		t.Errorf("got %s, want the end %s", &line, want)
	}
}

func TestReportOfDroppedLinesIsJSON(t *testing.T) {
	stdout := new(output)
	out := newOutputs(stdout, io.Discard)
	out.format = logJSON
	_, err := io.WriteString(out.queuedStdout(), strings.Repeat("too long for the queue", 1<<18))
	must(t, err)
	out.finish(nil)
	wantJSON(t, stdout, "WARN log lines were dropped")
}
