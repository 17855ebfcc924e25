package exchange

import (
	"errors"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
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

// awkwardNumber matches a whole cell with one of the numbers that [awkward] can produce.
var awkwardNumber = regexp.MustCompile(`[,\n][+-](007)+,`)

// findFormula returns the start of the first cell that a spreadsheet could take for a formula, or "".
func findFormula(file string) string {
	for awkwardNumber.MatchString(file) { // two matches can share a comma
		file = awkwardNumber.ReplaceAllString(file, ",7,")
	}
	return formula.FindString(file)
}

func TestCSVHasNoFormulaWhereverASpreadsheetSplitsIt(t *testing.T) {
	if found := findFormula(awkward().export(t, CSV, nil)); found != "" {
		t.Errorf("the file contains %q", found)
	}
}

func TestCSVLeavesHarmlessTextAlone(t *testing.T) {
	c := collector{records: []bulk.Record{{Key: "a-b@c", Value: []byte("'5% ü")}, {Key: "5%", Value: []byte("=1+1")}}}
	if got, want := c.export(t, CSV, nil), "key,value,expires,escaped\na-b@c,'5% ü,,\n5%25,%3D1+1,,percent\n"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
}

func TestCSVLeavesNumbersAloneAndEscapesFormulas(t *testing.T) {
	for _, tc := range []struct{ key, value, row string }{
		{"a", "-5", "a,-5,,"},
		{"-0.5", "+5", "-0.5,+5,,"},
		{"-1e5", "-.5E-3", "-1e5,-.5E-3,,"},
		{"=1", "-5", "%3D1,-5,,percent"},
		{"a", "-5+cmd|x", "a,%2D5+cmd|x,,percent"},
		{"a", "-A1", "a,%2DA1,,percent"},
		{"a", "-", "a,%2D,,percent"},
		{"a", "-inf", "a,%2Dinf,,percent"},
		{"a", "-5;=1", "a,%2D5;%3D1,,percent"},
		{"a", "-5,A1", `a,"%2D5,A1",,percent`},
		{"a", "-5\n", "a,\"%2D5\n\",,percent"},
		// With a decimal comma, this line would begin with the formula -5,1+A1.
		{"-5", "1+A1;", "%2D5,1+A1;,,percent"},
	} {
		c := collector{records: []bulk.Record{{Key: tc.key, Value: []byte(tc.value)}}}
		file := c.export(t, CSV, nil)
		if want := "key,value,expires,escaped\n" + tc.row + "\n"; file != want {
			t.Errorf("%q, want %q", file, want)
		}
		if got, err := read(file, Options{}); err != nil || got.String() != c.String() {
			t.Errorf("%q is read as %q, %v", file, got, err)
		}
	}
}

func TestCSVLeavesNumbersInCollectionsAlone(t *testing.T) {
	for kind, element := range map[valuetype.Type]collection.Element{
		valuetype.Hash:      {[]byte("-1"), []byte("+2")},
		valuetype.List:      {[]byte("-1")},
		valuetype.Set:       {[]byte("-1")},
		valuetype.SortedSet: {[]byte("-1"), []byte("-1e+21")},
		valuetype.Stream:    {[]byte("7-0"), []byte("-1"), []byte("-2")},
	} {
		part := &bulk.Part{Type: kind, Elements: []collection.Element{element}, Length: 1}
		c := collector{records: []bulk.Record{{Key: "-3", Part: part}}}
		if file := c.exportWith(t, CSV, Columns{Collections: true}, nil); strings.Contains(file, "%") {
			t.Errorf("%s: %q", kind, file)
		}
	}
}

func TestNumbersThatEarlierReleasesEscapedAreRead(t *testing.T) {
	got, err := read("key,value,expires,escaped\n%2B1,%2D5,,percent\n", Options{})
	if err != nil || got.String() != "+1=-5" {
		t.Errorf("%q, %v", got, err)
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
