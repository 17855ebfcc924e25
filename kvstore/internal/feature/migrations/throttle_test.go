package migrations

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/clusterkit"
	"github.com/skshohagmiah/clusterkit/internal/engine/migration"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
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

func TestOverridesChangeWhatTheyName(t *testing.T) {
	rate, copies := int64(1<<20), 5
	s := overridden(migration.Defaults(), api.Throttle{BytesPerSecond: &rate})
	if want := (migration.Settings{BytesPerSecond: rate, Copies: migration.DefaultCopies}); s != want {
		t.Errorf("%+v, want %+v", s, want)
	}
	merged := mergeThrottles(api.Throttle{BytesPerSecond: &rate}, api.Throttle{Copies: &copies})
	if want := (migration.Settings{BytesPerSecond: rate, Copies: copies}); overridden(s, merged) != want {
		t.Errorf("%+v, want %+v", overridden(s, merged), want)
	}
}

// A node of the next release has set the throttle.
func TestThrottleWithUnknownFields(t *testing.T) {
	m := &clusterkit.Map{Metadata: map[string]string{throttleKey: `{"copies":7,"later":true}`}}
	if got, err := throttleOf(m); err != nil || got == nil || *got.Copies != 7 {
		t.Errorf("%+v, %v, want 7 copies", got, err)
	}
}

func FuzzDecodeThrottle(f *testing.F) {
	f.Add([]byte(`{"bytes_per_second":1048576,"copies":3}`))
	f.Fuzz(func(t *testing.T, b []byte) {
		if got, err := DecodeThrottle(b); err == nil && CheckThrottle(got) != nil {
			t.Errorf("%s is taken and refused", b)
		}
	})
}
