package raftnode

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

func TestWriteWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &writeWatch{}
		logs, stable := watchedLogs{raft.NewInmemStore(), w}, watchedStable{raft.NewInmemStore(), w}
		if err := errors.Join(
			logs.StoreLog(&raft.Log{Index: 1}), logs.StoreLogs([]*raft.Log{{Index: 2}}), logs.DeleteRange(1, 1),
			stable.Set([]byte("vote"), []byte("n1")), stable.SetUint64([]byte("term"), 7),
		); err != nil {
			t.Fatal(err)
		}
		if last, err := logs.LastIndex(); last != 2 || err != nil {
			t.Errorf("the last index is %d: %v", last, err)
		}
		_ = sleep.For(t.Context(), time.Hour)
		if w.stalled() {
			t.Error("stalled although nothing is being written")
		}
		release := make(chan struct{})
		failure := errors.New("disk failure")
		ended := make(chan error)
		go func() {
			ended <- w.track(func() error {
				<-release
				return failure
			})
		}()
		_ = sleep.For(t.Context(), StalledAfter)
		if w.stalled() {
			t.Error("stalled too early")
		}
		_ = sleep.For(t.Context(), 1)
		if !w.stalled() {
			t.Error("a write that does not end was not noticed")
		}
		close(release)
		if err := <-ended; !errors.Is(err, failure) {
			t.Errorf("the write returned %v", err)
		}
		if w.stalled() {
			t.Error("stalled after the write")
		}
	})
}
