package partition

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"
)

func TestStateSurvivesItsEncoding(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := State{Promise: rapid.Uint64().Draw(t, "promise"), Incarnation: rapid.Uint64().Draw(t, "incarnation")}
		if got, err := DecodeState(want.Encode()); err != nil || got != want {
			t.Fatalf("decoded %+v, %v, want %+v", got, err, want)
		}
	})
}

func TestStateEncodingIsStable(t *testing.T) {
	got := State{Promise: 7, Incarnation: 2}.Encode()
	if want := []byte("\x01\x07\x00\x00\x00\x00\x00\x00\x00\x02\x00\x00\x00\x00\x00\x00\x00"); !bytes.Equal(got, want) {
		t.Errorf("Encode = %q, want %q: promises in older logs would no longer decode", got, want)
	}
}

func TestUnknownStateIsRefused(t *testing.T) {
	valid := State{Promise: 1, Incarnation: 1}.Encode()
	newer := bytes.Clone(valid)
	newer[0]++
	for name, b := range map[string][]byte{"empty": nil, "short": valid[:16], "long": append(bytes.Clone(valid), 0), "newer": newer} {
		if s, err := DecodeState(b); err == nil {
			t.Errorf("%s: decoded %+v", name, s)
		}
	}
}

func FuzzDecodeState(f *testing.F) {
	f.Add(State{Promise: 1, Incarnation: 2}.Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeState(b)
		if err != nil {
			return
		}
		if again := s.Encode(); !bytes.Equal(again, b) {
			t.Errorf("%x decodes, but encodes again as %x", b, again)
		}
	})
}
