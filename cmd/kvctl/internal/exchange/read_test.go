package exchange

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/unicode"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

// collector is a Sink that remembers everything.
type collector struct {
	records []bulk.Record
	said    string
}

func (c *collector) Add(r bulk.Record) error           { c.records = append(c.records, r); return nil }
func (c *collector) Skip(r bulk.Record, reason string) { c.Note(fmt.Sprintf("%v: %s", r, reason)) }
func (c *collector) Alter(r bulk.Record, how string)   { c.Skip(r, how) }
func (c *collector) Adapt(r bulk.Record, how string)   { c.Skip(r, how) }
func (c *collector) Omit(remark string)                { c.Note(remark) }
func (c *collector) Note(remark string)                { c.said += remark + "\n" }

// String lists the records as key=value@expiry, sorted.
func (c *collector) String() string {
	var all []string
	for _, r := range c.records {
		s := r.Key + "=" + string(r.Value)
		if r.TTL != 0 {
			s += "@" + r.TTL.String()
		} else if !r.Expires.IsZero() {
			s += "@" + r.Expires.Format(time.RFC3339Nano)
		}
		all = append(all, s)
	}
	slices.Sort(all)
	return strings.Join(all, " ")
}

func read(file string, o Options) (*collector, error) {
	c := new(collector)
	return c, Read(strings.NewReader(file), o, c)
}

func TestEveryWayToSaveAFileGivesTheSameRecords(t *testing.T) {
	files := []string{"{\"key\":\"a\",\"value\":\"Müller €\"}\n\n{\"Key\":\"b\",\"VALUE\":\"007\"}\n"}
	for _, separator := range []string{",", ";", "\t", "|"} {
		for _, top := range []string{"key,value", "sep=,\nKEY,Value", "\"Disks 3.5\n,\n\n\"key\",\"value\",", " Key , Value "} {
			files = append(files, strings.ReplaceAll(top+"\na,Müller €\n\n,\n \nb,\"007\",", ",", separator))
		}
	}
	for _, file := range files {
		for _, lineEnd := range []string{"\n", "\r\n", "\r"} {
			for _, enc := range []encoding.Encoding{
				unicode.UTF8, unicode.UTF8BOM,
				unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), unicode.UTF16(unicode.BigEndian, unicode.UseBOM),
			} {
				saved, _ := enc.NewEncoder().String(strings.ReplaceAll(file, "\n", lineEnd))
				if got, err := read(saved, Options{}); err != nil || got.String() != "a=Müller € b=007" {
					t.Errorf("%q: %v, %v", saved, got, err)
				}
			}
		}
	}
}

const etcdHeader = `{"header":{"cluster_id":14841639068965178418,"revision":4}`

func TestRead(t *testing.T) {
	const leased = etcdHeader + `,"kvs":[{"key":"YQ==","value":"/wA="},{"key":"Yg=="},{"key":"Yw==","value":"MQ==","lease":7}],"count":3}`
	for _, tc := range []struct {
		name, file string
		options    Options
		want, said string
	}{
		{"as typed", "key,value\na,'=1\nb,1e5\nc, x \nd,\ne,5\" %3D\n", Options{}, `a='=1 b=1e5 c= x  d= e=5" %3D`, ""},
		{"bytes in quotes", "key,value\na,\"1\r\n2\r\x00\"\"\"\n", Options{}, "a=1\r\n2\r\x00\"", ""},
		{"empty first cell", "value,key\n,a\n", Options{}, "a=", ""},
		{"base64", "key_base64,value,value_base64\n/w==,,AA\nYQ==,,\n", Options{}, "a= \xff=\x00", ""},
		{"lifetimes", "key,value,TTL,ttl_ms\na,,60\nb,,1h\nc,,,5\nd,,-1\ne,\n", Options{}, "a=@1m0s b=@1h0m0s c=@5ms d= e=", ""},
		{"times", "key,value,Expires At\na,,2030-01-01 01:00:00+01\nb,,1893456000\nc,,1893456000001\n", Options{}, "a=@2030-01-01T00:00:00Z b=@2030-01-01T00:00:00Z c=@2030-01-01T00:00:00.001Z", ""},
		{"chosen columns", "key;Straße;ID\n1;2,5;a\n", Options{KeyColumn: "id", ValueColumn: "straße"}, "a=2,5", `column "key" is not`},
		{"no header", "{a};1,5\nb;2\n", Options{NoHeader: true}, "b=2 {a}=1,5", ""},
		{"numbered columns", "1,x,a\n", Options{NoHeader: true, KeyColumn: "3", ValueColumn: "1"}, "a=1", `column "2"`},
		{"title", "People\nkey,value\na,1", Options{}, "a=1", `not imported: "People"`},
		{"two files in one", "key,value\na,1\n\ufeffkey,value\n", Options{}, "a=1", "line 3 repeats the header"},
		{"blanks trimmed", "key, value\na , \" 1,2\" \n", Options{Blanks: TrimBlanks}, "a= 1,2", ""},
		{"blanks kept", "key, value\na, 1\n", Options{Blanks: KeepBlanks}, "a= 1", ""},
		{"replacement character", "key,value\na,\ufffd\n", Options{}, "a=\ufffd", ""},
		{"named encoding", "key,value\na,\xe4\xe0\n", Options{Encoding: charmap.Windows1251}, "a=да", ""},
		{"nothing", "\n", Options{}, "", "empty"},
		{"other JSON values", `{"key":1,"value":1e5} {"key":"b","value":{"x": [true]},"ttl":null}`, Options{}, `1=1e5 b={"x": [true]}`, ""},
		{"array", "[\n {\n \"key\": \"a\", \"value\": \"\", \"\\u001b\": 1\n }\n]", Options{}, "a=", `field "\x1b" is not`},
		{"output of scan", `{"key":"a","found":true,"version":"1.2","ttl_ms":9,"value":"1"}`, Options{}, "a=1@9ms", ""},
		{"etcd", leased, Options{}, "a=\xff\x00 b=", `"c": the key has a lease`},
		{"etcd with leases", leased, Options{LeaseTTL: new(time.Second)}, "a=\xff\x00 b= c=1@1s", ""},
		{"empty etcd", etcdHeader + "}\n", Options{}, "", ""},
	} {
		got, err := read(tc.file, tc.options)
		if err != nil || got.String() != tc.want || !strings.Contains(got.said, tc.said) || tc.said == "" && got.said != "" {
			t.Errorf("%s: %q, %q, %v; want %q, %q", tc.name, got, got.said, err, tc.want, tc.said)
		}
	}
}

func TestBadInputIsNamed(t *testing.T) {
	const object = `{"key":"a","value":"1"}` + "\n"
	for _, tc := range []struct{ file, want string }{
		{"ann,1\n", "--no-header"},
		{"key,value,Value\n", "mean the same"},
		{"Title\r\nkey,value\r\na,\"1\r\n2\"\r\nb,1,5\r\n", "line 5: the row has 3 cells"},
		{"key,value\r,1\rb\r", "bytes\nline 3: the row ends before"},
		{"key,value\n" + strings.Repeat("a\n", 20), "more bad rows follow, from line 12"},
		{"key,value\na,\"1\nb,2\n", "line 2: a quote is never closed"},
		{"key,value\na,\"1\nb,\"2\"\n", "line 2: text follows"},
		{"key,value,expires,escaped\na,%3D1", "line 2: the file ends within"},
		{"key, value\na, 1\n", "--blanks trim"},
		{"key,value\n" + strings.Repeat("k", api.MaxKeyBytes+1) + ",1", "line 2: the key has more than"},
		{"key,value\na,ü\nb,\xfc\n", "line 3: the text is corrupted or has another encoding"},
		{"key,value\na,\xcf\xf0\xe8\xe2\xe5\xf2\n", "--encoding"},
		{"\xff\xfek\x00e\x00y\x00,\x00v\x00a\x00l\x00u\x00e\x00\n\x00a\x00,\x00\x00\xd8x\x00", "line 2: the text is corrupted"},
		{"key,value,expires\na,1,01/02/2030\n", "year first"},
		{"key,value,expires\na,1,2030-01-02 10:00\n", "time zone"},
		{"key,value,ttl\na,1,3.600\n", "whole number"},
		{"key,value,ttl,expires\na,1,5,1893456000\n", "two expiries"},
		{strings.Repeat(object, 500) + "\n" + `{"key":"b"` + "\n" + object, "line 502: not valid JSON"},
		{object + "oops\n" + object, "line 2: not valid JSON"},
		{object + `{"key":"b","value":`, "line 2: the JSON ends too early"},
		{"[" + object, "ends too early"},
		{object + `{"key":"b","value":"\ud800 alone"}`, "line 2: a string has half"},
		{`{"key":"b","value":"\ud800"}`, "line 1: a string has half"},
		{"{\"key\":\"b\",\"value\":\"\xfc\"}", "--encoding"},
		{"key,value,other\n" + strings.Repeat("a,1,\r\n", headBytes) + "b,\"\n\",\xa3\n", fmt.Sprintf("line %d: the text", headBytes+3)},
		{strings.Repeat(object, 5000) + "\xa3", "line 5001: the text"},
		{"k\x00e\x00y\x00,\x00v\x00a\x00l\x00u\x00e\x00\n\x00", "--encoding"},
		{`{"key":"b","value":null}`, "value is missing or null"},
		{`{"key":"a","KEY":"b","value":""}`, "twice"},
		{`{"key":["a"],"value":""}`, "use a string"},
		{`{"key":"a"` + strings.Repeat(`,"id":1`, maxCells+1) + "}", "more than 16384 fields"},
		{`{"key":"a","value_base64":"!"}`, "value_base64"},
		{etcdHeader + `,"kvs":[{"key":"YQ==","value":"MQ=="}],"more":true,"count":2}`, "only 1 of 2"},
		{etcdHeader + `,"kvs":[{"key":"YQ=="}],"count":1}`, "--keys-only"},
		{etcdHeader + `,"kvs":[{"key":"YQ==","value":"MQ=="}`, "ends too early"},
		{"PK\x03\x04", "xlsx"},
		{"\x1f\x8b\x08", "gzip -dc"},
		{"\x7fELF\x02\x00\x00", "binary data"},
	} {
		if _, err := read(tc.file, Options{}); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%.80q: %v, want %q", tc.file, err, tc.want)
		}
	}
	if _, err := read("\x00a\x00,\x001\x00\n", Options{NoHeader: true}); !errors.Is(err, errBinary) {
		t.Errorf("UTF-16 without a byte order mark: %v", err)
	}
	if _, err := read("key,value\na,\x81\n", Options{Encoding: charmap.Windows1250}); err == nil || !strings.Contains(err.Error(), "line 2") {
		t.Errorf("a byte that the named encoding lacks: %v", err)
	}
	if _, err := read("a;1,5\n", Options{NoHeader: true}); err == nil || !strings.Contains(err.Error(), "--separator") {
		t.Errorf("two possible separators: %v", err)
	}
}

func TestAFailedReadIsNotTheEndOfTheFile(t *testing.T) {
	broken := errors.New("broken")
	for _, start := range []string{"key,value\na,1", `{"key":"a","value":"1"}`} {
		file := io.MultiReader(strings.NewReader(start+strings.Repeat("\n", 2*headBytes)), iotest.ErrReader(broken))
		if err := Read(file, Options{}, new(collector)); !errors.Is(err, broken) {
			t.Errorf("%q: %v", start, err)
		}
	}
}

type endless string

func (e endless) Read(p []byte) (int, error) { return copy(p, strings.Repeat(string(e), len(p))), nil }

func TestAnEndlessRowIsRefused(t *testing.T) {
	need.FullSpeed(t)
	for start, rest := range map[string]endless{"key,value\na,\"": "\n", "key,value\n": ",", "\n" + `{"key":"`: "x"} {
		err := Read(io.MultiReader(strings.NewReader(start), rest), Options{}, new(collector))
		if err == nil || !strings.Contains(err.Error(), "line 2: the row has more than") {
			t.Errorf("%q: %v", start, err)
		}
	}
}

func TestARowHasRoomForTheLargestValueButNotForAnyNumberOfElements(t *testing.T) {
	need.FullSpeed(t)
	got, err := read(`{"key":"k","value":"`+strings.Repeat(`\u0001`, api.MaxLargeValueBytes)+`"}`, Options{})
	if err != nil || len(got.records[0].Value) != api.MaxLargeValueBytes {
		t.Errorf("the largest value, with six bytes for each: %v", err)
	}
	_, err = read(`{"key":"k","type":"list","elements":[`+strings.Repeat("1,", bulk.MaxRowWords)+"1]}", Options{})
	if !errors.Is(err, bulk.ErrManyWords) {
		t.Errorf("too many elements: %v", err)
	}
}
