package varint

import (
	"bytes"
	"testing"
)

func TestFieldsAreReadInOrder(t *testing.T) {
	r := Reader{Rest: []byte{0xff, 0xac, 0x02, 2, 'h', 'i', 0, 0}}
	if b, n := r.Byte(), r.Number(); b != 0xff || n != 300 {
		t.Errorf("read %d and %d, want 255 and 300", b, n)
	}
	// With more capacity, an append would overwrite the next field.
	if b := r.Bytes(); string(b) != "hi" || cap(b) != 2 {
		t.Errorf("read %q with the capacity %d", b, cap(b))
	}
	if r.Complete() {
		t.Error("complete before the last field")
	}
	if b := r.BytesOrNil(); b != nil {
		t.Errorf("BytesOrNil returned %#v for an empty string", b)
	}
	if b := r.Bytes(); b == nil || len(b) > 0 {
		t.Errorf("Bytes returned %#v for an empty string", b)
	}
	if !r.Complete() {
		t.Errorf("not complete after the last field: %+v", r)
	}
}

func TestOnlyZeroValuesFollowAFailure(t *testing.T) {
	for name, input := range map[string][]byte{
		"no length":          {},
		"truncated length":   {0x80},
		"overflowing length": append(bytes.Repeat([]byte{0xff}, 10), 1, 1, 1),
		"truncated string":   {5, 1, 1, 1},
	} {
		r := Reader{Rest: input}
		if b := r.Bytes(); b != nil || !r.Failed || r.Complete() {
			t.Errorf("%s: read %v, and the reader is %+v", name, b, r)
		}
		if r.Number() != 0 || r.Byte() != 0 || r.BytesOrNil() != nil {
			t.Errorf("%s: read a field after the failure", name)
		}
	}
}
