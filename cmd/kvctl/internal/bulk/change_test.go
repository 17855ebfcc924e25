package bulk

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// changeOfRelease06 is the type with which release 0.6.0 wrote and read the lines of changes.
type changeOfRelease06 struct {
	Partition int  `json:"partition"`
	Deleted   bool `json:"deleted,omitempty"`
	JSON
}

func sameChange(a, b Change) bool {
	return a.Partition == b.Partition && a.Deleted == b.Deleted && sameString(a.Record, b.Record) && reflect.DeepEqual(a.Piece, b.Piece)
}

func FuzzChangeLinesAreThoseOfPackageJSON(f *testing.F) {
	for i, text := range []string{"", "plain", "\x00", "\xff", "<é>&", "\"\\\n", "a\u2028", `,"deleted":true`} {
		f.Add(uint16(i*100), i%2 == 0, text, []byte(text), uint32(i*250), uint8(i), uint64(i%3/2))
	}
	f.Fuzz(func(t *testing.T, partition uint16, deleted bool, key string, value []byte, expires uint32, database uint8, page uint64) {
		c := Change{int(partition), deleted, Record{Key: key, Value: value, Database: int(database)}}
		if expires != 0 {
			c.Expires = time.UnixMilli(int64(expires)).UTC()
		}
		if page != 0 {
			c.Value = nil
			c.Piece = &Piece{Piece: api.Piece{Generation: page, Number: page, Data: append([]byte{1}, value...)}}
		}
		want, err := AppendJSONLine([]byte("\n"), changeOfRelease06{c.Partition, c.Deleted, c.JSON()})
		if err != nil {
			t.Fatal(err)
		}
		line, err := c.AppendLine([]byte("\n"))
		if err != nil || !bytes.Equal(line, want) {
			t.Fatalf("got %q, %v, want %q", line, err, want)
		}
		parsed, err := ParseChangeLine(bytes.TrimSpace(line))
		clear(line)
		if err != nil || !sameChange(parsed, c) {
			t.Errorf("%q was parsed as %#v, %v", want, parsed, err)
		}
	})
}

func FuzzParseChangeLineAgreesWithPackageJSON(f *testing.F) {
	for _, fields := range []string{`1`, `-1`, `01`, `+1`, `-0`, ``, `1.5`, `1e1`, ` 1`, `99999999999999999999`, `1,"deleted":true`, `1,"deleted":false`, `1,"deleted":truer`} {
		f.Add([]byte(`{"partition":` + fields + `,"key":"k","value":"v"}`))
	}
	f.Fuzz(func(t *testing.T, line []byte) {
		var want changeOfRelease06
		wantErr := json.Unmarshal(line, &want)
		got, err := ParseChangeLine(line)
		if (err == nil) != (wantErr == nil) || err == nil && !sameChange(got, Change{want.Partition, want.Deleted, want.Record()}) {
			t.Errorf("got %#v, %v, want %#v, %v", got, err, want, wantErr)
		}
	})
}

func TestARecordSharesNoMemoryWithItsChange(t *testing.T) {
	response := []byte("data")
	for _, c := range []api.Change{{Key: []byte("k"), Value: response}, {Key: []byte("k"), Piece: &api.Piece{Data: response}}} {
		copy(response, "data")
		r, err := RecordOf(c, time.Time{})
		clear(response)
		if r.Piece != nil {
			r.Value = r.Piece.Data
		}
		if err != nil || string(r.Value) != "data" {
			t.Errorf("got %q, %v", r.Value, err)
		}
	}
}
