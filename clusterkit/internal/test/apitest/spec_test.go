package apitest

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
)

// TestSchemaCheck checks that the check itself detects errors.
func TestSchemaCheck(t *testing.T) {
	for _, tt := range []struct{ schema, value, problem string }{
		{"Draining", `{"node":"n","copies":1,"message":"m"}`, ""},
		{"Draining", `{"node":"n","copies":1}`, "message is missing"},
		{"Draining", `{"node":"n","copies":1,"message":"m","more":1}`, "more is not documented"},
		{"Draining", `{"node":"n","copies":"1","message":"m"}`, "body.copies: 1 is no integer"},
		{"Draining", `{"node":"n","copies":1.5,"message":"m"}`, "is no integer"},
		{"Draining", `{"node":"n","copies":-1,"message":"m"}`, "is less than 0"},
		{"Draining", `[]`, "is no object"},
		{"Error", `{"error":{"code":"other","message":"m"}}`, "is none of"},
		{"Error", `{"error":{"code":"refused","message":null}}`, "is no string"},
		{"Metadata", `{"version":1,"metadata":{"a":"b"}}`, ""},
		{"Metadata", `{"version":1,"metadata":{"a":1}}`, "body.metadata.a: 1 is no string"},
		{"Metadata", `{"version":1,"metadata":null}`, "is no object"},
		{"Key", `{"version":1,"key":"k","partition":{},"primary":[],"replicas":[]}`, "body.primary: [] is none of the alternatives"},
		{"Plan", `{"rounds":[[{"partition":"p","index":0,"kind":"swap","node":"n"}]],"copies":0,"nodes":[]}`, "body.rounds[0][0].kind: swap is none of"},
	} {
		var value any
		if err := json.Unmarshal([]byte(tt.value), &value); err != nil {
			t.Fatal(err)
		}
		err := errors.Join(APISpec().At("components", "schemas", tt.schema).Check("body", value)...)
		if (err == nil) != (tt.problem == "") || err != nil && !strings.Contains(err.Error(), tt.problem) {
			t.Errorf("%s %s: %v, want %q", tt.schema, tt.value, err, tt.problem)
		}
	}
	if errs := (Spec{"pattern": "x"}).Check("body", "x"); len(errs) != 1 {
		t.Errorf("an unknown keyword: %v", errs)
	}
}
