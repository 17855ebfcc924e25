package migrations

import (
	"strings"
	"testing"
)

func TestThrottlesThatCannotBe(t *testing.T) {
	for body, complaint := range map[string]string{
		`{}`:                         "",
		`{"bytes_per_second":0}`:     "",
		`{"bytes_per_second":65536}`: "",
		`{"bytes_per_second":1048576,"copies":3}`: "",
		`{"bytes_per_second":-1}`:                 "bytes_per_second is -1: use",
		`{"bytes_per_second":65535}`:              "bytes_per_second is 65535: use",
		`{"copies":0}`:                            "copies is 0: use 1",
		`{"copies":65}`:                           "copies is 65: use 1",
		`{"bytes_per_secnd":1}`:                   "bytes_per_secnd",
		`{"copies":"many"}`:                       "copies",
		`[]`:                                      "send {",
		`{} {}`:                                   "more data after the JSON value",
		`{"copies":2}}`:                           "more data after the JSON value",
		``:                                        "send {",
	} {
		_, err := DecodeThrottle([]byte(body))
		if complaint == "" && err != nil || complaint != "" && (err == nil || !strings.Contains(err.Error(), complaint)) {
			t.Errorf("%s: %v, want %q", body, err, complaint)
		}
	}
}

func FuzzDecodeThrottle(f *testing.F) {
	f.Add([]byte(`{"bytes_per_second":1048576,"copies":3}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := DecodeThrottle(b); err == nil && checkThrottle(got) != nil {
			t.Errorf("%s is taken and refused", b)
		}
	})
}
