package exchange

import (
	"fmt"
	"strings"
	"testing"
)

func TestDumpsOfOtherProgramsGiveCollections(t *testing.T) {
	const (
		three = "key,type,value\n"
		four  = "key,type,field,value\n"
		six   = "key,type,field,value,score,id\n"
		hash  = "hash [[a 1] [b 2]] "
		list  = "list [[a] [b]] "
		zset  = "zset [[a 1.5]] "
		entry = "stream [[1-0 f v]] "
	)
	for file, want := range map[string]string{
		four + "k,hash,a,1\nk,hash,b,2\n":                                      hash,
		four + "s,string,,x\nk,HASH,a,1\no,,,x\nl,list,,x\nk, Hash ,b,2\n":     hash,
		"Value;Hash Field;Redis Type;KEY\n1;a;hash;k\n2;b;hash;k\n":            hash,
		"key,type,data_type,field,value\nk,admin,hash,a,1\nk,admin,hash,b,2\n": hash,
		"key,type,field,value,ttl\nk,hash,a,1,60\nk,hash,b,2,1m\n":             hash,
		three + `k,hash,"{""a"":1,""b"":2}"`:                                   hash,
		three + "k,list,a\no,string,x\nk,list,b\n":                             list,
		three + `k,list,"[""a"",""b""]"`:                                       list,
		three + "k,list,{}\nk,list,{}\n":                                       "list [[{}] [{}]] ",
		three + "k,set,a\nk,set,b\n":                                           "set [[a] [b]] ",
		four + "k,set,a,\nk,set,b,\n":                                          "set [[a] [b]] ",
		four + "k,Sorted Set,a,1.5\n":                                          zset,
		six + "k,zset,,a,1.5,\n":                                               zset,
		six + "k,sorted_set,a,,1.5,\n":                                         zset,
		"key,type,member,value\nk,zset,7,1.5\n":                                "zset [[7 1.5]] ",
		six + `k,stream,,"[""f"",""v""]",,1-0`:                                 entry,
		six + `k,stream,,"{""f"":""v""}",,1-0`:                                 entry,
		four + "k,string,,[1]\no,hash,a,1\n":                                   "string [1]",

		four + "k,hashes,a,1\nk,Hash Table,b,2\n":                                hash,
		"key,type,index,value\nk,list,1,b\no,set,7,x\nk,list,0,a\n":              list,
		"key,type,index,content\nk,list,1,b\nk,list,0,a\n":                       list,
		"key,type,member,score\nk,zset,a,1.5\n":                                  zset,
		"key,type,field,score\nk,zset,a,1.5\n":                                   zset,
		"key,type,member,score\nk,set,a\nk,set,b,\n":                             "set [[a] [b]] ",
		"key,type,encoding,field,value\nk,hash,listpack,a,1\nk,hash,UTF-8,b,2\n": hash,

		`{"key":"k","type":"hash","value":{"a":"1","b":2}}`:                                                         hash,
		`{"key":"k","type":"hash","value":"{\"a\":1,\"b\":2}"}`:                                                     hash,
		`[{"key":"k","TYPE":"Hash","value":[["a","1"],{"Field":"b","value":"2"}]}]`:                                 hash,
		`{"key":"k","type":"hash","field":"a","value":1}{"key":"k","type":"hash","field":"b","value":2}`:            hash,
		`{"key":"k","type":"list","value":["x"]}{"key":"k","type":"list","value":["a","b"]}`:                        list,
		`{"key":"k","type":"list","value":["x"]}{"key":"k","type":"list","elements":["a","b"]}`:                     list,
		`{"key":"k","type":"list","value":["x"]}{"key":"k","value":"v","id":1}`:                                     "string v",
		`{"db":0,"key":"k","ttl":-1,"type":"zset","value":[["a",1.5]],"size":4}`:                                    zset,
		`{"key":"k","type":"zset","value":[{"score":1.5,"value":"a"}]}`:                                             zset,
		`{"key":"k","type":"zset","value":{"a":"1.5"}}`:                                                             zset,
		`{"key":"k","type":"stream","value":[["1-0",["f","v"]]]}`:                                                   entry,
		`{"key":"k","type":"stream","value":[{"id":"1-0","fields":{"f":"v"}}]}`:                                     entry,
		`{"key":"k","type":"stream","id":"1-0","value":{"f":"v"}}{"key":"o","type":"hash","field":"a","value":"1"}`: entry,
	} {
		if got := readKey(file, Options{}); got != want {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
	}
}

func TestUnclearTypesAreRefusedWithTheFix(t *testing.T) {
	const three = "key,type,value\n"
	const four = "key,type,field,value\n"
	for file, want := range map[string]string{
		three + "k,set,10\no,set,12\n":                           `use --type-column "type" to import collections, or --type-column none`,
		three + "k,list,a b\no,json,{}\n":                        "--type-column none",
		four + "k,hash,a,1\nk,hsah,b,2\n":                        `"type" is "hsah" in line 3`,
		four + "o,admin,,1\nk,hash,a,1\n":                        `"type" is "admin" in line 2`,
		four + "k,ReJSON-RL,,{}\n":                               `line 2: type is "ReJSON-RL", which the cluster does not have`,
		four + "k,hash,a,1\no,json,,{}\n":                        `line 3: type is "json", which the cluster does not have`,
		four + "o,string,a,1\nk,hash,a,1\n":                      "line 2: field is \"a\", but only a hash has one",
		four + "k,hash,a,1\nk,,b,2\n":                            "line 3: field is \"b\", but only a hash has one",
		four + "k,zset,7,1.5\n":                                  "may be the member or the score",
		four + "k,set,a,b\nk,set,c,d\n":                          "accepts only one",
		four + "k,hash,a,1\nl,list,,[1]\n":                       "line 3: the value may be the whole list or one element",
		three + "k,list,[1]\nk,list,[2]\n":                       "call the column content",
		three + "k,list,[1]\nl,list,a b\n":                       "line 3: other rows have a whole collection",
		three + "k,hash,a\nk,hash,b\n":                           "needs the column field",
		three + "k,zset,a\n":                                     "needs the column score",
		"key,field,value\nk,a,1\no,a,1\nk,b,2\n":                 "line 4: the row has a field or a member and repeats a key",
		"key,value,type, field\nk,1,hash, a\n":                   "--blanks trim",
		"key,type,field,value,ttl\nk,hash,a,1,\nk,hash,b,2,60\n": "have different expiration times",

		four + "k,map,a,1\nk,map,b,2\n":                           `"type" is "map" in line 2, which Redis does not know, and line 3`,
		four + "o,set,,1\nk,H,a,1\nk,H,b,2\n":                     "use string, hash, list, set, zset or stream",
		three + "k,b'hash',{}\no,b'string',x\n":                   "decode_responses=True",
		three + "k,b'list',a\n":                                   "decode_responses=True",
		"key,type,index,value\nk,list,2,b\nk,list,1,a\n":          "count from 0 in each list",
		"key,type,value,ttl,pttl\nk,list,[1],5,4999\n":            "two expiries",
		"key,type,value,encoding\no,string,61,hex\nk,list,[1],\n": `line 2: encoding is "hex"`,

		`{"key":"k","type":"hash","encoding":"base64","value":{"YQ==":"MQ=="}}`: `encoding is "base64"`,

		`{"key":"k","type":"zset","value":[[1000,"7"]]}`:                         `like {"ann":1.5}`,
		`{"key":"k","type":"hash","value":[{"field":"a","value":"1","ttl":60}]}`: `like {"name":"Ann"}`,
		`{"key":"k","type":"list","value":"v","elements":["a"]}`:                 "both a value and elements",
		`{"key":"k","type":"list","value":[]}`:                                   "cannot be empty",
	} {
		if got := readKey(file, Options{}); !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", file, got, want)
		}
		if got, err := read(file, Options{TypeColumn: NoTypeColumn}); err != nil || got.records[0].Part != nil {
			t.Errorf("%s: as strings: %v", file, err)
		}
	}
}

func TestOtherNamesForExpiryAndDatabaseCountOnlyInADump(t *testing.T) {
	for file, want := range map[string]string{
		"key,type,value,pttl,database\ns,string,x,5000,2\nk,list,[1],-1,2\n": "k= s=x@5s in [2 2]",
		"key,type,content,pttl,database\ns,string,x,,2\nk,list,a,5000,3\n":   "k=@5s s=x in [2 3]",
		"key,type,value,database\nk,list,[1],0\nk,list,[2],1\n":              "k= k= in [0 1]",
		"key,type,value,expireAt\ns,string,x,-1\nk,list,[1],1893456000\n":    "k=@2030-01-01T00:00:00Z s=x in [0 0]",

		`{"key":"s","value":"x","database":1}{"key":"k","type":"set","value":["a"],"pttl":5000}`: "k=@5s s=x in [1 0]",

		"key,type,value,pttl\ns,string,x,5000\nt,string,y,-1\n": "s=x@5s t=y in [0 0]",
		`{"key":"s","type":"string","value":"x","database":3}`:  "s=x in [3]",

		"key,type,value,expire_at\ns,string,x,2030-01-01T00:00:00Z\n": "s=x@2030-01-01T00:00:00Z in [0]",
		"key,type,value,expires_in\ns,string,x,90s\n":                 "s=x@1m30s in [0]",

		"key,type,value,expire,database\ns,string,x,never,2019_crm\n":        "s=x in [0]",
		"key,type,value,database\ns,string,x,crm\n":                          "s=x in [0]",
		"key,type,value,database\ns,string,x,2\nt,json,1,2\n":                "s=x t=1 in [0 0]",
		"key,value,pttl,database,encoding,index\ns,x,5000,2,base64,7\n":      "s=x in [0]",
		"key,type,value,pttl,database,encoding\ns,admin,x,5000,crm,base64\n": "s=x in [0]",
	} {
		got, err := read(file, Options{})
		var databases []int
		for _, r := range got.records {
			databases = append(databases, r.Database)
		}
		if err != nil || fmt.Sprint(got, " in ", databases) != want {
			t.Errorf("%s: %s in %v, %v; want %s", file, got, databases, err, want)
		}
	}
}

func TestTypesThatAreOrdinaryDataLeaveStrings(t *testing.T) {
	for file, want := range map[string]string{
		"key,type,value\na,admin,1\nb,guest,2\n":                                    "a=1 b=2",
		"key,type,value\na,set,1\nb,rep,2\nc,rest,3\n":                              "a=1 b=2 c=3",
		"key,type,value\na,rep,1\nb,set,2\n":                                        "a=1 b=2",
		"key,type,value\na,string,1\nb,json,{}\n":                                   "a=1 b={}",
		"key,type,id,id,state,value\na,stream,7,8,new,1\nb,video,9,9,,2\n":          "a=1 b=2",
		`{"key":"a","type":"set","value":{"n":1}}{"key":"b","type":[],"value":"2"}`: `a={"n":1} b=2`,
	} {
		got, err := read(file, Options{})
		if err != nil || got.String() != want || !strings.Contains(got.said, `"type" is not imported`) {
			t.Errorf("%s: %q, %q, %v; want %s", file, got, got.said, err, want)
		}
	}
}

func TestTheUserChoosesTheColumnOfTheTypes(t *testing.T) {
	for _, tc := range []struct {
		file    string
		options Options
		want    string
	}{
		{"key,type,value\nk,set,10\n", Options{TypeColumn: "Type"}, "set [[10]]"},
		{"key,type,art,value\nk,admin,list,a\n", Options{TypeColumn: "art"}, "list [[a]]"},
		{"key,art,content\nk,list,a\n", Options{TypeColumn: "art"}, "list [[a]]"},
		{"k,list,a\n", Options{NoHeader: true, ValueColumn: "3", TypeColumn: "2"}, "list [[a]]"},
		{"name,type,field,data\nk,hash,a,1\n", Options{KeyColumn: "name", ValueColumn: "data"}, "hash [[a 1]]"},
		{`{"key":"k","type":"set","elements":["a"]}`, Options{TypeColumn: NoTypeColumn}, "set [[a]]"},
		{"key,type,value\nk,admin,a\n", Options{TypeColumn: "type"}, `line 2: type is "admin"`},
		{"key,type,value\nk,list,a\n", Options{TypeColumn: "typo"}, `no row has the column "typo"`},
	} {
		if got := readKey(tc.file, tc.options); !strings.Contains(got, tc.want) {
			t.Errorf("%s: %s, want %s", tc.file, got, tc.want)
		}
	}
}

// The rows in doubt do not fit into memory, and keep their order and their lines.
func TestTheLastRowOfALargeFileDecidesOnItsTypes(t *testing.T) {
	const rows = 300
	value := strings.Repeat("v", 2*heldBytes/rows)
	var file strings.Builder
	file.WriteString("key,type,value\n")
	for i := range rows {
		fmt.Fprintf(&file, "k%d,set,%s\n", i, value)
	}
	for last, wantSets := range map[string]bool{"k0,set,\n": true, "pause,rest,\n": false} {
		got, err := read(file.String()+last, Options{})
		if err != nil || len(got.records) != rows+1 {
			t.Fatalf("%q: %d records, %v", last, len(got.records), err)
		}
		for i, r := range got.records[:rows] {
			if r.Key != fmt.Sprint("k", i) || r.Line != i+2 || (r.Part != nil) != wantSets || r.Bytes() < len(value) {
				t.Fatalf("%q: record %d is %v", last, i, r)
			}
		}
	}
}

func TestACollectionFromGetIsRefused(t *testing.T) {
	const printed = `{"key":"k","found":true,"type":"list","version":"1.2","length":1,"elements":[{"value":"a"}]}`
	if got := readKey(printed, Options{}); !strings.Contains(got, "use kvctl export") {
		t.Error(got)
	}
}

func TestEachFieldThatIsLeftOutIsMentioned(t *testing.T) {
	got, err := read(`{"key":"a","value":"1","version":3}`, Options{})
	if err != nil || !strings.Contains(got.said, `"version" is not imported`) {
		t.Errorf("%q, %v", got.said, err)
	}
	header := "key,value"
	for i := range 2 * maxIgnoredNames {
		header += fmt.Sprint(",column", i)
	}
	got, err = read(header+"\na,1\n", Options{})
	if err != nil || !strings.Contains(got.said, "more columns are not imported") {
		t.Errorf("%q, %v", got.said, err)
	}
}
