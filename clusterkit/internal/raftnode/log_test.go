package raftnode

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestTheFieldsOfRaftAreTextAndRepeatNoKeyOfTheLine(t *testing.T) {
	var out bytes.Buffer
	to := slog.New(slog.NewJSONHandler(&out, nil)).With("node", "n1")
	NewLogger(to, slog.LevelWarn).With("term", 7).Warn("failed to contact", "node", "n2", "time", time.Second, "peer", raft.Server{ID: "n2", Address: "a"})
	if want := `"node":"n1","raft_term":"7","raft_node":"n2","raft_time":"1s","raft_peer":"{Voter n2 a}"}` + "\n"; !strings.HasSuffix(out.String(), want) {
		t.Errorf("got %q, want the end %q", &out, want)
	}
}

func TestRaftRepeatsItselfQuietly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		to := slog.New(slog.NewTextHandler(&out, nil))
		log := NewLogger(to, slog.LevelWarn)
		log.Info("became leader")
		for range 100 {
			log.Error("failed to heartbeat to", "peer", "n2")
			log.With("peer", "n3").Warn("failed to contact")
		}
		if got := strings.Count(out.String(), "\n"); got != 2 {
			t.Errorf("%d lines, want one for each message:\n%s", got, out.String())
		}
		time.Sleep(repeatInterval)
		log.Error("failed to heartbeat to", "peer", "n2")
		NewLogger(to, slog.LevelDebug).Error("failed to decode incoming command")
		if got := strings.Count(out.String(), "\n"); got != 3 {
			t.Errorf("%d lines, want the repetition after %s:\n%s", got, repeatInterval, out.String())
		}
	})
}
