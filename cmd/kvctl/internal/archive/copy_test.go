package archive

import (
	"maps"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/bulk"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// takeCopy returns the keys of a copy in the form of [model.state].
func (m *model) takeCopy(keys bulk.Selection) (map[string]string, error) {
	c := m.cluster()
	defer c.Client.Close()
	source, err := bulk.Connect(m.t.Context(), c.Client)
	m.must(err)
	taken, err := TakeCopy(m.t.Context(), c, source, CopyOptions{Keys: keys, Advance: func() {}, Warn: func(string) {}})
	if err != nil {
		return nil, err
	}
	defer taken.Close()
	state := map[string]string{}
	err = taken.Scan(m.t.Context(), func(r bulk.Record) error {
		if _, repeated := state[identity(r)]; repeated || r.Database != 0 && !taken.HasDatabases() {
			m.t.Errorf("%v is repeated, or its database was not announced", r)
		}
		state[identity(r)] = string(r.Value)
		return nil
	})
	return state, err
}

func TestCopyHasTheSelectedKeysOfOneCut(t *testing.T) {
	for start, keys := range map[string]bulk.Selection{
		"":      {Database: kvwire.AllDatabases},
		"\x0f":  {Database: 15},
		"\x0fb": {Database: 15, Prefix: "b"},
	} {
		for seed := range uint64(3) {
			synctest.Test(t, func(t *testing.T) {
				m := newModel(t, seed)
				m.busy = true
				m.fault = func(string) error {
					if m.scans == 2 { // so the first partition is copied again
						m.dropped[0] = m.transactions
					}
					return nil
				}
				got, err := m.takeCopy(keys)
				maps.DeleteFunc(m.atCut, func(key, _ string) bool { return !strings.HasPrefix(key, start) })
				if err != nil || !maps.Equal(got, m.atCut) {
					t.Errorf("%+v, seed %d: %q, %v, want %q", keys, seed, got, err, m.atCut)
				}
			})
		}
	}
}

func TestCopyNeedsACut(t *testing.T) {
	for refusal, want := range map[error]string{
		api.ErrForbidden:   "a user who can read all keys",
		api.ErrUnavailable: "cannot provide a snapshot of one moment",
	} {
		synctest.Test(t, func(t *testing.T) {
			m := newModel(t, 1)
			m.fault = func(string) error { return refusal }
			if _, err := m.takeCopy(bulk.Selection{}); err == nil || !strings.Contains(err.Error(), want) || m.scans > 0 {
				t.Errorf("%v after %d scans, want %q", err, m.scans, want)
			}
		})
	}
}

func TestCopyLacksTheKeysThatExpireWhileItIsTaken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newModel(t, 1)
		m.fault = func(string) error {
			if m.scans == 1 && len(m.logs[0]) == m.transactions {
				m.set("short")
				m.logs[0][m.transactions].TTL = 1000
				m.logs[1][m.transactions].TTL = 3_600_000
			}
			return nil
		}
		got, err := m.takeCopy(bulk.Selection{Database: kvwire.AllDatabases})
		want := m.atCut
		delete(want, "\x00a")
		if err != nil || !maps.Equal(got, want) || got["\x00b"] != "short" {
			t.Errorf("%q, %v, want %q", got, err, want)
		}
	})
}
