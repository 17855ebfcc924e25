package exchange

import (
	"errors"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
)

// awkward returns records that consist of everything with a meaning in one of the formats.
func awkward() *collector {
	parts := append(strings.Split("=+-@＝\t\r\n\x00\x1a,;|\"'% \u00a0\ufeff\ufffdü\\{a", ""), "\xff", "\r\n", "%3D", "key", "value", "007")
	random := rand.New(rand.NewPCG(1, 2))
	text := func(least int) string {
		var b strings.Builder
		for range least + random.IntN(4) {
			b.WriteString(parts[random.IntN(len(parts))])
		}
		return b.String()
	}
	c := new(collector)
	for i := range 3000 {
		r := bulk.Record{Key: text(1), Value: []byte(text(0))}
		if i%5 == 0 {
			r.Expires = time.UnixMilli(1893456000000 + int64(i)).UTC()
		}
		c.records = append(c.records, r)
	}
	return c
}

// export writes the records with a scan that then returns end.
func (c *collector) export(t *testing.T, f Format, end error) string {
	t.Helper()
	return c.exportWith(t, f, Columns{}, end)
}

func (c *collector) exportWith(t *testing.T, f Format, columns Columns, end error) string {
	t.Helper()
	var file strings.Builder
	err := Write(&file, f, columns, func(use func(bulk.Record) error) error {
		for _, r := range c.records {
			if err := use(r); err != nil {
				return err
			}
		}
		return end
	})
	if !errors.Is(err, end) {
		t.Fatalf("write: %v, want %v", err, end)
	}
	return file.String()
}

func TestReadUndoesWrite(t *testing.T) {
	for _, f := range []Format{CSV, JSONLines} {
		want := awkward()
		got, err := read(want.export(t, f, nil), Options{})
		if err != nil || len(got.records) != len(want.records) {
			t.Fatalf("%s: %d records, %v", f, len(got.records), err)
		}
		for i, r := range got.records {
			if w := want.records[i]; r.Key != w.Key || string(r.Value) != string(w.Value) || !r.Expires.Equal(w.Expires) {
				t.Fatalf("%s: %#v, want %#v", f, r, w)
			}
		}
	}
}

var formula = regexp.MustCompile(`[,;|\n]["\s\x{a0}\x{feff}]*[=+\-@＝]|[\t\r\x00]`)

func TestCSVHasNoFormulaWhereverASpreadsheetSplitsIt(t *testing.T) {
	if found := formula.FindString(awkward().export(t, CSV, nil)); found != "" {
		t.Errorf("the file contains %q", found)
	}
}

func TestCSVLeavesHarmlessTextAlone(t *testing.T) {
	c := collector{records: []bulk.Record{{Key: "a-b@c", Value: []byte("'5% ü")}, {Key: "5%", Value: []byte("=1+1")}}}
	if got, want := c.export(t, CSV, nil), "key,value,expires,escaped\na-b@c,'5% ü,,\n5%25,%3D1+1,,percent\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestAFailedExportCannotBeImported(t *testing.T) {
	for _, f := range []Format{CSV, JSONLines} {
		for _, c := range []*collector{{}, awkward()} {
			if _, err := read(c.export(t, f, errors.New("node down")), Options{}); err == nil {
				t.Errorf("%s that failed after %d records looks whole", f, len(c.records))
			}
		}
	}
}
