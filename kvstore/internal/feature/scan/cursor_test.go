package scan

import (
	"bytes"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// The prefix of a cursor counts, and not that of the request.
func TestKeyPrefixOfACursor(t *testing.T) {
	c := cursor{prefix: []byte("a/"), from: []byte("a/5")}
	got, err := Query{Prefix: []byte("b/"), Cursor: c.encode()}.KeyPrefix()
	if err != nil || string(got) != "a/" {
		t.Errorf("%q, %v", got, err)
	}
}

func FuzzDecodeCursor(f *testing.F) {
	for _, c := range []cursor{
		{prefix: []byte{}, from: []byte{}},
		{only: true, partition: 3, prefix: []byte("ab"), from: []byte("abc")},
		{partition: 1<<32 - 1, node: "node-1", scan: 1 << 63, prefix: []byte{}, from: bytes.Repeat([]byte("k"), api.MaxKeyBytes)},
	} {
		f.Add(c.encode())
	}
	f.Add("")
	f.Fuzz(func(t *testing.T, text string) {
		c, err := decodeCursor(text)
		if err != nil {
			return
		}
		if !bytes.HasPrefix(c.from, c.prefix) || len(c.from) > api.MaxKeyBytes || (c.scan == 0) != (c.node == "") {
			t.Fatalf("%+v", c)
		}
		if again := c.encode(); again != text {
			t.Fatalf("%q is taken and encoded as %q", text, again)
		}
	})
}

// These cursors are well-formed, but no node can have returned them.
func TestMadeUpCursors(t *testing.T) {
	sound := cursor{partition: 2, node: "n", scan: 7, prefix: []byte("a"), from: []byte("ab")}
	if c, err := decodeCursor(sound.encode()); err != nil || !bytes.Equal(c.from, sound.from) || c.node != "n" || c.scan != 7 || c.only || c.partition != 2 {
		t.Errorf("a sound one: %+v, %v", c, err)
	}
	for name, c := range map[string]cursor{
		"a prefix longer than the key": {prefix: []byte("abc"), from: []byte("ab")},
		"a long key":                   {prefix: []byte{}, from: make([]byte, api.MaxKeyBytes+1)},
		"a snapshot of nobody":         {scan: 7, prefix: []byte{}, from: []byte{}},
		"a node without a snapshot":    {node: "n", prefix: []byte{}, from: []byte{}},
	} {
		if got, err := decodeCursor(c.encode()); err == nil {
			t.Errorf("%s is taken: %+v", name, got)
		}
	}
}
