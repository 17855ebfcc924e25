package api

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
)

// keysAndValues returns arbitrary bytes, including those that encoding/json
// would replace.
func keysAndValues() [][]byte {
	all := [][]byte{[]byte("greeting"), []byte("dmFsdWU="), []byte("\ufffd"), []byte("a\xffb"), []byte("<&>\"\\/"), []byte("é\u2028😀\r\n\t"), []byte(`\ud800`)}
	for b := range 256 {
		all = append(all, []byte{byte(b)})
	}
	return all
}

// Arbitrary bytes survive a round trip through both encoders.
func TestRoundTrip(t *testing.T) {
	for _, b := range keysAndValues() {
		for _, message := range []any{
			&Batch{ID: &RequestID{"me", 7}, Commands: []Command{{Op: OpSet, Key: b, Value: b, If: IfVersion, Version: "1.2", TTL: 5}, {Op: OpGet, Key: b}}},
			&Keys{Keys: [][]byte{b, []byte("a")}},
			&BatchAnswer{Results: []Result{{Found: true, Value: b, Version: "1.2", TTL: 5}, {}}},
			&ScanAnswer{Items: []ScanItem{{Key: b, Value: b, Version: "1.2", TTL: 5}}, Cursor: "x"},
		} {
			for name, marshal := range map[string]func(any) ([]byte, error){"api": Marshal, "json": json.Marshal} {
				encoded, err := marshal(message)
				if err != nil {
					t.Fatal(err)
				}
				decoded := reflect.New(reflect.TypeOf(message).Elem()).Interface()
				if err := json.Unmarshal(encoded, decoded); err != nil || !reflect.DeepEqual(decoded, message) {
					t.Errorf("%s: %s became %+v, %v", name, encoded, decoded, err)
				}
			}
		}
	}
}

// Text is encoded in a readable form, and takes at most twice its size.
func TestFieldsForText(t *testing.T) {
	for _, tc := range []struct {
		message any
		want    string
	}{
		{Batch{Commands: []Command{{Op: OpSet, Key: []byte("a"), Value: []byte("<b>")}}}, `{"commands":[{"op":"set","key":"a","value":"<b>"}]}`},
		{Batch{Commands: []Command{{Op: OpSet, Key: []byte("\xff"), Value: []byte("\x00")}}}, `{"commands":[{"op":"set","key_base64":"/w==","value_base64":"AA=="}]}`},
		{Batch{Commands: []Command{{Op: OpSet, Key: []byte("a")}}}, `{"commands":[{"op":"set","key":"a","value":""}]}`},
		{Batch{Commands: []Command{{Op: OpIncrement, Key: []byte("a")}}}, `{"commands":[{"op":"increment","delta":0,"key":"a"}]}`},
		{Keys{[][]byte{[]byte("a"), []byte("b")}}, `{"keys":["a","b"]}`},
		{Keys{[][]byte{[]byte("a"), []byte("\xff")}}, `{"keys_base64":["YQ==","/w=="]}`},
		{Result{Found: true, Value: []byte("a")}, `{"found":true,"value":"a"}`},
		{Result{Found: true, Value: []byte("\xff")}, `{"found":true,"value_base64":"/w=="}`},
		{ScanAnswer{Items: []ScanItem{{Key: []byte("a"), Value: []byte{}, Version: "1.2"}}}, `{"items":[{"key":"a","value":"","version":"1.2"}],"partition":0,"snapshot":""}`},
		{ScanAnswer{Items: []ScanItem{{Key: []byte("a"), Version: "1.2"}}}, `{"items":[{"key":"a","version":"1.2"}],"partition":0,"snapshot":""}`},
	} {
		if got, err := Marshal(tc.message); err != nil || string(got) != tc.want {
			t.Errorf("%s, %v, want %s", got, err, tc.want)
		}
	}
	for _, b := range keysAndValues() {
		many := []byte(strings.Repeat(string(b), 100))
		if got, err := Marshal(Result{Value: many}); err != nil || len(got) > 2*len(many)+100 {
			t.Errorf("%d times %q takes %d bytes, %v", 100, b, len(got), err)
		}
	}
}

// encoding/json would silently drop or replace parts of these requests. They
// are refused.
func TestAmbiguousJSONIsRefused(t *testing.T) {
	for body, want := range map[string]string{
		`{"commands":[{"op":"get"}]}`:                                                  "key is missing",
		`{"commands":[{"op":"get","key":"a"},{"op":"get","key":null}]}`:                "key is missing",
		`{"commands":[{"op":"get","key":"a","key_base64":"YQ=="}]}`:                    "key and key_base64: use only one",
		`{"commands":[{"op":"set","key":"a"}]}`:                                        "value is missing",
		`{"commands":[{"op":"set","key":"a","value":"a","value_base64":""}]}`:          "value and value_base64: use only one",
		`{"commands":[{"op":"set","key":"a","value_base64":"a"}]}`:                     "base64",
		`{"commands":[{"op":"set","key":"a","vaule":"a"}]}`:                            `unknown field "vaule"`,
		`{"commands":[{"op":"set","key":"a","value":"a","value":"b"}]}`:                `field "value" appears twice`,
		`{"commands":[{"op":"set","key":"a","value":"a","Value" : "b"}]}`:              `field "Value" appears twice`,
		`{"commands":[{"op":"get","key":"a"}],"commands":[]}`:                          `field "commands" appears twice`,
		"{\"commands\":[{\"op\":\"get\",\"key\":\"\xff\"}]}":                           "not valid Unicode",
		`{"commands":[{"op":"get","key":"\udcff"}]}`:                                   "not valid Unicode",
		`{"commands":[{"op":"get","key":"\\\ud83d\u0041"}]}`:                           "not valid Unicode",
		`{"commands":[{"op":"set","key":"\ud83d\ude00","value":"\\ud800 \"a\": \\"}]}`: "",
		`{"Commands":[{"op":"set","KEY":"a","value_base64":"YQ\n=="}]}`:                "",
		`{"commands":[{"op":"set","key":"a","value":"a","ttl_ms":1.5}]}`:               "commands.ttl_ms: expected a whole number, got number 1.5",
		`{"commands":[{"op":"get","key":"a"},{"op":"get","key":"a"}]}`:                 "",
	} {
		var b Batch
		if err := json.Unmarshal([]byte(body), &b); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
	for body, want := range map[string]string{
		`{}`:                                "use either keys",
		`{"keys":["a"],"keys_base64":[]}`:   "use either keys",
		`{"key":"a"}`:                       `unknown field "key"`,
		`{"keys":["a"],"keys":["b"]}`:       "twice",
		`{"keys_base64":["greeting!"]}`:     "base64",
		`{"keys":["a"],"keys_base64":null}`: "",
	} {
		var k Keys
		if err := json.Unmarshal([]byte(body), &k); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", body, err, want)
		}
	}
}

// An increment without a delta adds 1, like an increment by POST.
func TestIncrementWithoutDelta(t *testing.T) {
	var b Batch
	if err := json.Unmarshal([]byte(`{"commands":[{"op":"increment","key":"a"},{"op":"increment","key":"a","delta":0}]}`), &b); err != nil || b.Commands[0].Delta != 1 || b.Commands[1].Delta != 0 {
		t.Errorf("%+v, %v", b, err)
	}
}
