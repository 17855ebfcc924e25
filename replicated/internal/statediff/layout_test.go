package statediff

import (
	"encoding/json"
	"math/big"
	"net"
	"strings"
	"testing"
	"time"
)

func TestDroppedNamesARenamedField(t *testing.T) {
	type account struct {
		Bal, Unused int
		Opened      time.Time
		Next        *account
	}
	type v1 struct{ Accounts map[string]*account }
	layout := LayoutOf(&v1{map[string]*account{"ann": {}, "bob": {Bal: 5, Opened: time.Now()}}})
	type (
		renamed struct {
			Balance int
			Opened  time.Time
		}
		removed struct {
			Opened time.Time
			Note   string
		}
		tagged struct {
			Bal    int `json:"balance"`
			Opened time.Time
		}
	)
	now := time.Now()
	for name, tc := range map[string]struct {
		restored any
		want     string
	}{
		"renamed":          {&struct{ Accounts map[string]renamed }{map[string]renamed{"bob": {0, now}}}, ".Accounts[].Bal"},
		"moved by Restore": {&struct{ Accounts map[string]renamed }{map[string]renamed{"ann": {}, "bob": {5, now}}}, ""},
		"removed":          {&struct{ Accounts map[string]removed }{map[string]removed{"bob": {Opened: now}}}, ""},
		"another tag":      {&struct{ Accounts map[string]tagged }{map[string]tagged{"bob": {0, now}}}, ".Accounts[].Bal"},
		"renamed map":      {&struct{ Users map[string]*account }{map[string]*account{}}, ".Accounts"},
		"moved map":        {&struct{ Users map[string]*account }{map[string]*account{"bob": {Bal: 5}}}, ""},
	} {
		if got := strings.TrimPrefix(layout.Dropped(tc.restored), "struct"); got != tc.want {
			t.Errorf("%s: got %q, want %q", name, got, tc.want)
		}
	}
}

func TestJSONOfTheStandardLibraryLosesNothing(t *testing.T) {
	type state struct {
		Rat          *big.Rat
		Float        *big.Float
		None, Spaced json.RawMessage
		IP           net.IP
	}
	live, restored := state{new(big.Rat), new(big.Float), nil, []byte(`{ "a": "<" }`), net.IP{10, 0, 0, 1}}, state{}
	data, err := json.Marshal(live)
	if err != nil || json.Unmarshal(data, &restored) != nil || Find(live, restored) != "" {
		t.Errorf("%s differs in %q: %v", data, Find(live, restored), err)
	}
	if restored.Rat.SetInt64(1); Find(live, restored) == "" {
		t.Error("0 equals 1")
	}
}
