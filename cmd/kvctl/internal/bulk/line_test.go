package bulk

import (
	"bytes"
	"encoding/json"
	"testing"
	"time"
)

func sameString(a, b Record) bool {
	return a.Key == b.Key && bytes.Equal(a.Value, b.Value) && a.Expires.Equal(b.Expires) && a.Database == b.Database
}

func FuzzAppendLineAgreesWithPackageJSON(f *testing.F) {
	for i, text := range []string{"", "plain", "\x00", "\xff", "<é>&\x7f\ufffd", "\"\\\t\r\n\\", "a\u2028", "\u2029", "\b\f"} {
		f.Add(text, []byte(text), uint32(i*250), uint8(i))
	}
	f.Fuzz(func(t *testing.T, key string, value []byte, expires uint32, database uint8) {
		r := Record{Key: key, Value: value, Database: int(database)}
		if expires != 0 {
			r.Expires = time.UnixMilli(int64(expires)).UTC()
		}
		want, _ := AppendJSONLine(nil, r.JSON())
		line, err := r.AppendLine(nil)
		if err != nil || !bytes.Equal(line, want) {
			t.Fatalf("got %q, %v, want %q", line, err, want)
		}
		parsed, ok := parseString(bytes.TrimSpace(line))
		clear(line)
		if !ok || !sameString(parsed, r) {
			t.Errorf("%q was parsed as %#v, %v", want, parsed, ok)
		}
	})
}

func FuzzParseStringAgreesWithPackageJSON(f *testing.F) {
	for _, rest := range []string{
		`":"v"}`, `":"\ud800"}`, `":null}`, `":"v"}}`, `":"v\"}`, `":"v","db":01}`, `":"v","db":}`, `":"v","db":+1}`,
		`":"v","expires":"2030-01-02T03:04:05Z","db":3}`, `":"v","expires":}`, `_base64":"AA=="}`, "_base64\":\"A\rA==\"}",
	} {
		f.Add([]byte(`{"key":"k","value` + rest))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		got, ok := parseString(line)
		if !ok {
			return
		}
		var want JSON
		if err := json.Unmarshal(line, &want); err != nil || !sameString(got, want.Record()) {
			t.Errorf("got %#v, want %#v, %v", got, want.Record(), err)
		}
	})
}
