package datadir

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/protocol"
)

// TestIdentityIsReadDuringAWrite reads the identity during an update, as every
// connection to another node does.
func TestIdentityIsReadDuringAWrite(t *testing.T) {
	dir, err := Open(t.TempDir(), "n1")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = dir.Close() })
	synctest.Test(t, func(t *testing.T) {
		release := make(chan struct{})
		updated := make(chan error, 1)
		go func() {
			updated <- dir.Update(func(id *Identity) {
				id.Incarnation++
				<-release
			})
		}()
		synctest.Wait()
		if got := dir.Identity(); got.NodeID != "n1" || got.Incarnation != 0 {
			t.Errorf("during the update: %+v", got)
		}
		close(release)
		if err := <-updated; err != nil || dir.Identity().Incarnation != 1 {
			t.Errorf("after the update: %+v, %v", dir.Identity(), err)
		}
	})
}

// TestOldProgramRefusesNewData starts a program in a directory whose cluster has used a
// later protocol version.
func TestOldProgramRefusesNewData(t *testing.T) {
	path := t.TempDir()
	dir, err := Open(path, "n1")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(dir.Update(func(id *Identity) { id.Protocol = protocol.Latest + 1 }), dir.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, "n1"); !errors.Is(err, fault.ErrDataDir) || !strings.Contains(err.Error(), "start the newer program") {
		t.Errorf("got %v, want a refusal", err)
	}
}
