package codec

import (
	"encoding/json"
	"testing"
)

// selfDecoding reads the earlier name of its field.
type selfDecoding struct{ Cents int }

func (s *selfDecoding) UnmarshalJSON(data []byte) error {
	var both struct{ Balance, Cents int }
	err := json.Unmarshal(data, &both)
	s.Cents = both.Balance + both.Cents
	return err
}

func TestARenamedFieldIsToldFromAnAddedOne(t *testing.T) {
	type shop struct {
		Name   string
		Note   string `json:",omitempty"`
		Jobs   []job
		ByName map[string]job
		Own    *selfDecoding `json:",omitzero"`
	}
	for name, tc := range map[string]struct{ stored, lacks string }{
		"unchanged":              {`{"Name":"a","Jobs":[],"ByName":{}}`, ""},
		"written by an older":    {`{"Name":"a","Jobs":[{"Key":"a"}]}`, ""},
		"written by a newer":     {`{"Name":"a","New":1,"Jobs":[{"Key":"a","New":1,"Tries":0}],"ByName":{}}`, ""},
		"another spelling":       {`{"name":"a","New":1,"jobs":[],"by_name":{}}`, ""},
		"renamed, but empty":     {`{"Title":"","Jobs":[],"ByName":{}}`, ""},
		"renamed by its decoder": {`{"Name":"a","Jobs":[],"ByName":{},"Own":{"Balance":5}}`, ""},
		"renamed":                {`{"Title":"a","Jobs":[],"ByName":{}}`, "Name"},
		"renamed in a slice":     {`{"Name":"a","Jobs":[{"Key":"a","Runs":2}],"ByName":{}}`, "Tries"},
		"renamed in a map":       {`{"Name":"a","Jobs":[],"ByName":{"a":{"ID":"a","Tries":0}}}`, "Key"},
		"renamed set":            {`{"Name":"a","Jobs":[],"Members":{"ann":{}}}`, "ByName"},
		"moved out of a struct":  {`{"Jobs":[{"Key":"a","Name":"a","Tries":0}],"ByName":{}}`, "Name"},
	} {
		document, err := Open[shop]([]byte(tc.stored))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := document.Unread; got.Renamed != tc.lacks || (got.Misread() == nil) != (tc.lacks == "") {
			t.Errorf("%s: the renamed field is %q with the error %v, want %q", name, got.Renamed, got.Misread(), tc.lacks)
		}
	}
}
