package scenarios

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit"
	"github.com/skshohagmiah/clusterkit/kvstore"
)

// forgetful is the node whose disk loses acknowledged writes.
const forgetful = "node-2"

// copyDisk copies the directory of a running node. The result puts that copy back while the node is down.
func (w *world) copyDisk(id string) (restore func()) {
	w.t.Helper()
	dir := w.Dir(id)
	synctest.Wait() // the node changes no file until time passes
	must(w.t, "copy the disk", os.CopyFS(dir+".copy", os.DirFS(dir)))
	return func() {
		w.t.Helper()
		w.Wipe(id)
		must(w.t, "restore the disk", os.Rename(dir+".copy", dir))
	}
}

// wantRecovery checks that no client sees an old value, and that the node and all partitions work again.
func (w *world) wantRecovery() {
	w.t.Helper()
	w.setAll("other key", "value")
	w.wantAll("key", "new")
	w.setAll("key", "newer")
	w.settle()
	w.wantAll("key", "newer")
	w.verify()
}

func TestDiskReturnsToAnEarlierState(t *testing.T) {
	t.Parallel()
	for name, killed := range map[string][]string{
		"while the others run":       {forgetful},
		"while all nodes lose power": {"node-1", "node-2", "node-3"},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, partitions(6), func(_ *testing.T, w *world) {
				w.setAll("key", "old")
				restore := w.copyDisk(forgetful)
				w.setAll("key", "new")
				for _, id := range killed {
					w.Kill(id)
				}
				restore()
				w.KillAndRestart(killed...)
				w.wantRecovery()
			})
		})
	}
}

// No client writes until all copies are in sync again.
func TestEndOfALogIsDamaged(t *testing.T) {
	t.Parallel()
	var sent atomic.Int64
	config := partitions(6)
	config.Options = func(control *clusterkit.Options, _ *kvstore.Options) {
		control.Network = countingNetwork{control.Network, &sent}
	}
	run(t, config, func(t *testing.T, w *world) {
		w.setAll("key", "old")
		w.setAll("key", "new")
		w.Kill(forgetful)
		must(t, "damage the log", overwriteLogEnd(w.Dir(forgetful), blob(0)[:3<<10]))
		w.Restart(forgetful)
		w.settle()

		// Replicas that cannot agree would send a message for each round trip.
		for _, from := range w.IDs() {
			for _, to := range w.IDs() {
				w.SetDelay(from, to, 100*time.Microsecond)
			}
		}
		const most = 2000
		before := sent.Load()
		<-time.After(time.Second)
		if n := sent.Load() - before; n == 0 || n > most {
			t.Errorf("idle nodes send %d messages a second, want 1 to %d", n, most)
		}
		w.Heal()
		w.wantRecovery()
	})
}

// countingNetwork counts the writes to the connections that a node opens.
type countingNetwork struct {
	clusterkit.Network
	writes *atomic.Int64
}

func (n countingNetwork) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := n.Network.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return countingConn{conn, n.writes}, nil
}

type countingConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countingConn) Write(p []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(p)
}

// overwriteLogEnd overwrites the last bytes in the log of a node.
func overwriteLogEnd(dataDir string, damage []byte) error {
	segments, err := filepath.Glob(filepath.Join(dataDir, "kv", "log", "*.wal"))
	if err != nil {
		return err
	}
	for _, name := range slices.Backward(segments) {
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		if end := logEnd(filepath.Base(name), content); end >= len(damage) {
			copy(content[end-len(damage):], damage)
			return os.WriteFile(name, content, 0o600)
		}
	}
	return errors.New("the log is too short")
}

// logEnd returns where the data of a segment end. Package wal describes the header of a group.
func logEnd(name string, content []byte) int {
	const sector, header, segmentAt, lengthAt = 512, 32, 4, 24
	end := 0
	for end+header <= len(content) {
		group := content[end:]
		segment := binary.LittleEndian.Uint32(group[segmentAt:])
		if !bytes.HasPrefix(group, []byte("CKW1")) || fmt.Sprintf("%08x.wal", segment) != name {
			break
		}
		length := header + int(binary.LittleEndian.Uint32(group[lengthAt:]))
		end += (length + sector - 1) / sector * sector
	}
	return len(bytes.TrimRight(content[:min(end, len(content))], "\x00"))
}
