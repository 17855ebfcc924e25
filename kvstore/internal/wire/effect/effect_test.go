package effect

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/engine/partition"
)

func equal(a, b Effect) bool {
	return a.Kind == b.Kind && bytes.Equal(a.Key, b.Key) && bytes.Equal(a.Value, b.Value) && a.Expires == b.Expires && a.Version == b.Version
}

func TestEncodingIsStable(t *testing.T) {
	got := Append(nil, Entry{Clock: 300, Effects: []Effect{
		{Kind: Set, Key: []byte("k"), Value: []byte("value"), Expires: 5},
		{Kind: Delete, Key: []byte("gone")},
	}})
	want := "\x02\xac\x02\x01\x01k\x05\x05value\x02\x04gone"
	if string(got) != want {
		t.Errorf("Append = %q, want %q: entries of older logs would no longer decode", got, want)
	}
}

func TestOperationWithItsOwnVersion(t *testing.T) {
	own, entry := partition.Position{Epoch: 3, LSN: 300}, partition.Position{Epoch: 4, LSN: 400}
	o := Effect{Kind: Set, Key: []byte("k"), Value: []byte("v"), Version: own}
	if got, want := Append(nil, Entry{Effects: []Effect{o}}), "\x02\x00\x81\x01k\x00\x01v\x03\xac\x02"; string(got) != want {
		t.Errorf("Append = %q, want %q", got, want)
	}
	if got := o.VersionIn(entry); got != own {
		t.Errorf("it writes version %v, want its own", got)
	}
	if got := new(Effect).VersionIn(entry); got != entry {
		t.Errorf("an operation without one writes version %v, want that of the entry", got)
	}
}

func TestEntryWithoutOperationsIsEmpty(t *testing.T) {
	if b := Append([]byte("x"), Entry{Clock: 7}); string(b) != "x" {
		t.Errorf("Append without operations = %q, want nothing appended", b)
	}
	if e, err := Decode(nil); e.Effects != nil || e.Clock != 0 || err != nil {
		t.Errorf("Decode(nil) = %v, %v, want nothing", e, err)
	}
}

func TestDecodeRejects(t *testing.T) {
	for name, in := range map[string]string{
		"other version":         "\x01\x00\x01\x01k\x00\x00",
		"version alone":         "\x02",
		"clock alone":           "\x02\x00",
		"clock cut short":       "\x02\x80",
		"unknown kind":          "\x02\x00\x03\x01k\x00",
		"empty key":             "\x02\x00\x01\x00\x00\x05value",
		"empty key of delete":   "\x02\x00\x02\x00\x00",
		"key cut short":         "\x02\x00\x02\x05abc",
		"no expiry":             "\x02\x00\x01\x01k",
		"no value":              "\x02\x00\x01\x01k\x00",
		"value cut short":       "\x02\x00\x01\x01k\x00\x05valu",
		"huge length":           "\x02\x00\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01k",
		"overlong length":       "\x02\x00\x02\x81\x00k",
		"overlong clock":        "\x02\x80\x00\x02\x01k",
		"length beyond 64 bits": "\x02\x00\x02\xff\xff\xff\xff\xff\xff\xff\xff\xff\xff\x01k",
		"no own version":        "\x02\x00\x82\x01k",
		"own version cut short": "\x02\x00\x82\x01k\x01",
		"own version of zero":   "\x02\x00\x82\x01k\x00\x00",
		"trailing bytes":        "\x02\x00\x02\x01k\x00",
	} {
		t.Run(name, func(t *testing.T) {
			if e, err := Decode([]byte(in)); !errors.Is(err, ErrInvalid) {
				t.Errorf("Decode = %v, %v, want ErrInvalid", e, err)
			}
		})
	}
}

func TestAppendPanicsOnInvalidOperations(t *testing.T) {
	for name, o := range map[string]Effect{
		"empty key":    {Kind: Set, Value: []byte("v")},
		"unknown kind": {Kind: 9, Key: []byte("k")},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("Append did not panic")
				}
			}()
			Append(nil, Entry{Effects: []Effect{o}})
		})
	}
}

func TestRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		e := Entry{Clock: rapid.Uint64().Draw(t, "clock")}
		e.Effects = rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Effect {
			o := Effect{Kind: Delete, Key: rapid.SliceOfN(rapid.Byte(), 1, 300).Draw(t, "key")}
			if rapid.Bool().Draw(t, "set") {
				o.Kind, o.Value = Set, rapid.SliceOfN(rapid.Byte(), 0, 300).Draw(t, "value")
				o.Expires = rapid.Uint64().Draw(t, "expires")
			}
			if rapid.Bool().Draw(t, "versioned") {
				o.Version = partition.Position{Epoch: rapid.Uint64().Draw(t, "epoch"), LSN: rapid.Uint64().Draw(t, "lsn")}
			}
			return o
		}), 1, -1).Draw(t, "effects")
		encoded := Append(nil, e)
		got, err := Decode(encoded)
		if err != nil {
			t.Fatal(err)
		}
		if got.Clock != e.Clock || !slices.EqualFunc(got.Effects, e.Effects, equal) {
			t.Fatalf("decoded %v, want %v", got, e)
		}

		own := Entry{Clock: e.Clock, Effects: slices.Clone(e.Effects)}
		b := Own(own)
		if !bytes.Equal(b, encoded) || len(b) != cap(b) && len(b) != Size(e) {
			t.Fatalf("its own encoding is %x, want %x", b, encoded)
		}
		for _, o := range e.Effects {
			clear(o.Key)
			clear(o.Value)
		}
		if !slices.EqualFunc(own.Effects, got.Effects, equal) {
			t.Fatalf("its operations became %v, want %v", own.Effects, got.Effects)
		}
	})
}

func FuzzDecode(f *testing.F) {
	f.Add([]byte(nil))
	f.Add([]byte("\x02\x00\x82\x01k\x03\x07"))
	f.Add(Append(nil, Entry{Clock: 1, Effects: []Effect{{Kind: Set, Key: []byte("key"), Value: []byte("value"), Expires: 2}, {Kind: Delete, Key: []byte("key")}}}))
	f.Add([]byte("\x02\x00\x02\xff\xff\xff\xff\x0f"))
	f.Fuzz(func(t *testing.T, b []byte) {
		e, err := Decode(b)
		if err != nil {
			return
		}
		if again := Append(nil, e); !bytes.Equal(again, b) {
			t.Errorf("%x decodes, but encodes again as %x", b, again)
		}
	})
}
