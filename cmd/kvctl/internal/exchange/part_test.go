package exchange

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/valuetype"
	"github.com/skshohagmiah/clusterkit/kvstore/collection"
)

// gathered passes the records through a spool, as an import does, and returns the whole collections by key.
func (c *collector) gathered() (map[string]bulk.Record, error) {
	var spool bulk.Spool
	defer spool.Close()
	for _, r := range c.records {
		if err := spool.Add(r); err != nil {
			return nil, err
		}
	}
	byKey := map[string]bulk.Record{}
	for r, err := range spool.Latest(func(bulk.Record) {}) {
		if err != nil {
			return nil, err
		}
		if !r.BeginsKey() {
			r.Part.Elements = append(byKey[r.Key].Part.Elements, r.Part.Elements...)
		}
		byKey[r.Key] = r
	}
	return byKey, nil
}

// readKey describes the key k of a file, or returns the error.
func readKey(file string, o Options) string {
	rows, err := read(file, o)
	if err != nil {
		return err.Error()
	}
	keys, err := rows.gathered()
	if err != nil {
		return err.Error()
	}
	r := keys["k"]
	if r.Part == nil {
		return "string " + string(r.Value)
	}
	return fmt.Sprintf("%s %s %s", r.Part.Type, r.Part.Elements, r.Part.State)
}

func TestRowsOfCollections(t *testing.T) {
	const list = "key,type,content,offset,length\n"
	const stream = "key,type,id,content,state\n"
	for file, want := range map[string]string{
		`{"key":"k","Type":"Hash","elements":{"b":1,"a":{"x":true}}}`:                                 `hash [[b 1] [a {"x":true}]]`,
		`{"key":"k","type":"zset","elements_base64":{"YQ==":-1.5,"Yg":"inf"}}`:                        "zset [[a -1.5] [b inf]]",
		`{"key":"k","type":"set","elements":["a"]}{"key":"k","type":"set","elements":["b"]}`:          "set [[b]]",
		`{"key":"k","type":"set","elements":["a"]}{"key":"k","value":"v"}`:                            "string v",
		`{"key":"k","value":"v","type":"admin","elements":null,"state":{},"state":1}`:                 "string v",
		`{"key":"k","type":"hash","elements":["a"]}`:                                                  `like {"name":"Ann"}`,
		`{"key":"k","type":"list","elements":[]}`:                                                     "cannot be empty",
		`{"key":"k","type":"list","elements":[null]}`:                                                 "is null",
		`{"key":"k","elements":["a"]}`:                                                                "need a type",
		`{"key":"k","type":"stream","elements":{"2-0":["f","v"],"1-0":["f","v"]}}`:                    "stream [[1-0 f v] [2-0 f v]]",
		stream + `k,stream,2-0,"[1,1]",` + "\n" + `k,stream,1-0,"[1,1]",`:                             "order of their IDs",
		"key,type,value\nk,hash,v\n":                                                                  "--type-column none",
		"key;type;content\nk;list;a\nother;string;1\nk;list;\n":                                       "list [[a] []]",
		list + "k,list,c,2,3\nk,list,a,0,3\nk,list,d,,\nk,list,b,1.0,3\n":                             "list [[a] [b] [c] [d]]",
		list + "k,list,a,0,3\nk,list,c,2,3\n":                                                         "should be 1, and is 2",
		list + "k,list,a,0,3\nk,list,b,1,3\n":                                                         "has 2 elements, and its length is 3",
		"key,type,content\nk,article,a\n":                                                             "--value-column",
		"key,type,content\nk,hash,a\n":                                                                "needs the column field",
		"key,type,field,content\nk,set,a,\n":                                                          "only a hash has one",
		"key;type;content;score\nk;zset;a;1,5\n":                                                      `line 2: the score is "1,5"`,
		stream + `k,stream,5-0,"[""f"",""v""]",`:                                                      "stream [[5-0 f v]]",
		stream + `k,stream,5-0,"[""f""]",`:                                                            "pairs of a field and its value",
		stream + "k,stream,,,last_id=5-0 max_deleted_id=5-0 entries_added=1":                          "stream [] last_id=5-0",
		stream + `k,stream,5-0,"[""f"",""v""]",last_id=4-0 max_deleted_id=0-0 entries_added=1` + "\n": "is behind the entries",
	} {
		if got := readKey(file, Options{}); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
	}
}

func TestAwkwardElementsSurviveAndStayText(t *testing.T) {
	var want collector
	for i, r := range awkward().records[:600] {
		text := []byte(r.Key)
		kind := []valuetype.Type{valuetype.Hash, valuetype.List, valuetype.Set, valuetype.SortedSet, valuetype.Stream}[i%5]
		element := []collection.Element{{text, r.Value}, {r.Value}, {r.Value}, {r.Value, []byte("-inf")}, {[]byte("1-1"), text, r.Value}}[i%5]
		r.Value = nil
		r.Part = &bulk.Part{Type: kind, Elements: []collection.Element{element}, Length: 1}
		want.records = append(want.records, r)
	}
	for _, f := range []Format{CSV, JSONLines} {
		file := want.exportWith(t, f, Columns{Collections: true}, nil)
		if found := findFormula(file); found != "" && f == CSV {
			t.Errorf("the file contains %q", found)
		}
		got, err := read(file, Options{})
		same := func(a, b bulk.Record) bool {
			return a.Key == b.Key && fmt.Sprint(a.Part.Type, a.Part.Elements) == fmt.Sprint(b.Part.Type, b.Part.Elements)
		}
		if err != nil || !slices.EqualFunc(got.records, want.records, same) {
			t.Errorf("%s: the records differ: %v", f, err)
		}
	}
}

func TestCSVWithoutColumnsForCollectionsRefusesOne(t *testing.T) {
	list := bulk.Record{Key: "k", Part: &bulk.Part{Type: valuetype.List, Elements: []collection.Element{{nil}}, Length: 1}}
	err := Write(new(strings.Builder), CSV, Columns{}, func(use func(bulk.Record) error) error { return use(list) })
	if err == nil || !strings.Contains(err.Error(), "rerun the command") {
		t.Error(err)
	}
}
