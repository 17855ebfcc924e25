package api

import (
	"bytes"
	"encoding/json"
	"errors"
	"math"
	"reflect"
	"strings"
	"testing"
)

func TestRepliesSurviveJSON(t *testing.T) {
	number := func(digits string) Reply { return Reply{Kind: ReplyNumber, Text: digits} }
	mapOf := func(items ...Reply) Reply { return Reply{Kind: ReplyMap, Items: items} }
	text := stringReply
	for want, reply := range map[string]Reply{
		`null`:                            {},
		`"<a>\n"`:                         text("<a>\n"),
		`""`:                              text(""),
		`{"$base64":"/wA="}`:              text("\xff\x00"),
		`-9223372036854775808`:            number("-9223372036854775808"),
		`1.5e+300`:                        number("1.5e+300"),
		`[]`:                              {Kind: ReplyList},
		`{}`:                              mapOf(),
		`[true,{"$error":"ERR no"}]`:      {Kind: ReplyList, Items: []Reply{{Kind: ReplyBoolean, Text: "true"}, {Kind: ReplyError, Text: "ERR no"}}},
		`{"z":1,"a":{"$base64":"AA=="}}`:  mapOf(text("z"), number("1"), text("a"), text("\x00")),
		`{"$base64":"a","b":"c"}`:         mapOf(text("$base64"), text("a"), text("b"), text("c")),
		`{"$pairs":[["$base64","AA=="]]}`: mapOf(text("$base64"), text("AA==")),
		`{"$pairs":[[1,null]]}`:           mapOf(number("1"), Reply{}),
		`{"$pairs":[["a",1],["a",2]]}`:    mapOf(text("a"), number("1"), text("a"), number("2")),

		`{"$pairs":[[{"$base64":"/w=="},"v"]]}`: mapOf(text("\xff"), text("v")),
	} {
		encoded, err := Marshal(Replies{[]Reply{reply}})
		if err != nil || string(encoded) != `{"replies":[`+want+`]}` {
			t.Errorf("got %s and %v, want %s", encoded, err, want)
		}
		var decoded Replies
		if err := json.Unmarshal(encoded, &decoded); err != nil || !reflect.DeepEqual(decoded.Replies[0], reply) {
			t.Errorf("%s is decoded as %#v, %v", want, decoded, err)
		}
	}
}

func TestScoresSurviveJSON(t *testing.T) {
	for score, want := range map[float64]string{
		math.Inf(1): `"inf"`, math.Inf(-1): `"-inf"`, 0: "0", 0.1: "0.1", 1700000000123: "1700000000123", 5e-324: "5e-324",
	} {
		element := Element{Value: []byte{}, Score: &score}
		encoded, _ := Marshal(element)
		var decoded Element
		err := json.Unmarshal(encoded, &decoded)
		if string(encoded) != `{"value":"","score":`+want+`}` || err != nil || !reflect.DeepEqual(decoded, element) {
			t.Errorf("%v: encoded as %s, decoded as %+v, %v", score, encoded, decoded, err)
		}
	}
}

func TestAChangeNeverDoublesALargeValue(t *testing.T) {
	value := bytes.Repeat([]byte(`"`), MaxLargeValueBytes/2+1)
	encoded, err := Marshal(Change{Key: []byte("k"), Value: value})
	if err != nil || len(encoded) > len(value)*3/2 {
		t.Errorf("the change has %d bytes in JSON: %v", len(encoded), err)
	}
}

func TestArgumentsOfCommands(t *testing.T) {
	var c Commands
	err := c.UnmarshalJSON([]byte(`{"commands":[["ZADD",{"$base64":"/w=="},1.50,"",{"$base64":""},18446744073709551616]]}`))
	if want := [][]string{{"ZADD", "\xff", "1.50", "", "", "18446744073709551616"}}; err != nil || !reflect.DeepEqual(c.Commands, want) {
		t.Errorf("got %q and %v", c.Commands, err)
	}
	err = c.UnmarshalJSON([]byte(`{"commands": [ [ "a,]\"\\" , 1 ] ,
[ ], ["[{"] ] }`))
	if want := [][]string{{`a,]"\`, "1"}, nil, {"[{"}}; err != nil || !reflect.DeepEqual(c.Commands, want) {
		t.Errorf("got %q and %v", c.Commands, err)
	}
	for body, want := range map[string]string{
		`{"commands":[["GET",null]]}`:            "command 0: an argument must be a string",
		`{"commands":[["A"],["GET",["k"]]]}`:     "command 1: an argument must be a string",
		`{"commands":[["GET",{}]]}`:              "an argument must be a string",
		`{"commands":[["GET",{"base64":""}]]}`:   `unknown field "base64"`,
		`{"commands":[["GET",{"$base64":"?"}]]}`: "not valid base64",
		`{"commands":[["GET","\udcff"]]}`:        `send binary data as {"$base64"`,
		`{"commands":["GET","k"]}`:               "command 0: expected an array, got string",
		`{"commands":"GET k"}`:                   "commands: expected an array",
		`{"command":["GET","k"]}`:                `unknown field "command"`,
	} {
		if err := c.UnmarshalJSON([]byte(body)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", body, err, want)
		}
	}
	many := `{"commands":[` + strings.Repeat(`["A"],`, MaxLargeCommandItems/2) + `["A"]]}`
	if err := c.UnmarshalJSON([]byte(many)); !errors.Is(err, ErrTooLarge) {
		t.Errorf("too many commands: got %v", err)
	}
}
