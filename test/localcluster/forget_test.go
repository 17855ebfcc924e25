package localcluster

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

// A part of the data of a stopped node is deleted and restored.
func TestForget(t *testing.T) {
	c, err := New(options(t))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.RestoreData(0); err == nil {
		t.Error("RestoreData succeeded without a copy")
	}
	if _, err := c.OverwriteLogEnd(0, []byte("lost")); !errors.Is(err, ErrNoLog) {
		t.Errorf("OverwriteLogEnd without a log: %v", err)
	}
	logs := filepath.Join(c.Nodes()[0].DataDir, "kv", "log")
	if err := os.MkdirAll(logs, 0o755); err != nil {
		t.Fatal(err)
	}
	// The second segment is in use. The third one is prepared, with the data of its last use.
	segment := func(number byte, data string) []byte {
		header := [32]byte{'C', 'K', 'W', '1', number, 24: byte(len(data))}
		return append(header[:], data+"\x00\x00"...)
	}
	written := map[string][]byte{"00000001.wal": segment(1, "first"), "00000002.wal": segment(2, "the second"), "00000003.wal": segment(0, "old")}
	for name, content := range written {
		if err := os.WriteFile(filepath.Join(logs, name), content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want := func(name string, content []byte) {
		t.Helper()
		if got, err := os.ReadFile(filepath.Join(logs, name)); err != nil || !bytes.Equal(got, content) {
			t.Errorf("%s is %q, %v, want %q", name, got, err, content)
		}
	}
	if err := c.CopyData(0); err != nil {
		t.Fatal(err)
	}
	if _, err := c.OverwriteLogEnd(0, []byte("damage")); err != nil {
		t.Fatal(err)
	}
	want("00000001.wal", written["00000001.wal"])
	want("00000002.wal", segment(2, "the damage"))
	want("00000003.wal", written["00000003.wal"])
	if err := c.RestoreData(0); err != nil {
		t.Fatal(err)
	}
	for name, content := range written {
		want(name, content)
	}
}
