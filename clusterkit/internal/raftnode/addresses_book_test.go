package raftnode

import (
	"fmt"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/test/statetest"
	"github.com/skshohagmiah/clusterkit/clusterkit/state"
	"github.com/skshohagmiah/clusterkit/clusterkit/topology"
)

// newTestBook returns the address book of n9 with this map.
func newTestBook(m *topology.Map) *AddressBook {
	b := &AddressBook{State: &state.Machine{}, Self: "n9/s9@n9:1"}
	b.State.Set(m)
	return b
}

func announcementOf(server string, incarnation, starts uint64, addr string) Announcement {
	return Announcement{Server: server, Incarnation: incarnation, Starts: starts, RaftAddr: addr}
}

func TestTheNewestAddressWins(t *testing.T) {
	m := statetest.Apply(t, statetest.NewMap(1, 1), statetest.Register("n1", "s1", 5))
	tests := []struct {
		name      string
		announced []Announcement
		want      string
	}{
		{"only the map", nil, "n1:1"},
		{"started since it registered", []Announcement{announcementOf("n1/s1", 5, 2, "new:1")}, "new:1"},
		{"about to register again", []Announcement{announcementOf("n1/s1", 6, 2, "new:1")}, "new:1"},
		{"from before it registered", []Announcement{announcementOf("n1/s1", 4, 9, "old:1")}, "n1:1"},
		{"what others have in their maps", []Announcement{announcementOf("n1/s1", 5, 0, "n1:1"), announcementOf("n1/s1", 4, 0, "old:1")}, "n1:1"},
		{"the later start", []Announcement{announcementOf("n1/s1", 5, 2, "old:1"), announcementOf("n1/s1", 5, 3, "new:1")}, "new:1"},
		{"an earlier start is told again", []Announcement{announcementOf("n1/s1", 5, 3, "new:1"), announcementOf("n1/s1", 5, 2, "old:1")}, "new:1"},
		{"another disk of the node", []Announcement{announcementOf("n1/other", 9, 9, "other:1")}, "n1:1"},
		{"of nothing that can be dialled", []Announcement{announcementOf("n1/s1", 6, 2, "new"), announcementOf("n1/s1", 6, 2, ":1"), announcementOf("n1/s1", 6, 2, "0.0.0.0:1")}, "n1:1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			b := newTestBook(m)
			for _, a := range tt.announced {
				b.Record(a)
			}
			if got, err := b.ServerAddr("n1/s1"); err != nil || string(got) != PeerAddr("n1/s1", tt.want) {
				t.Errorf("got %s, %v, want %s", got, err, tt.want)
			}
		})
	}
}

func TestRegistrationOvertakesAnAnnouncement(t *testing.T) {
	b := newTestBook(statetest.Apply(t, statetest.NewMap(1, 1), statetest.Register("n1", "s1", 5)))
	b.Record(announcementOf("n1/s1", 5, 2, "new:1"))
	newer := statetest.Register("n1", "s1", 6)
	newer.Node.RaftAddr = "newest:1"
	b.State.Set(statetest.Apply(t, b.State.Map(), newer))
	if got, err := b.ServerAddr("n1/s1"); err != nil || got != "n1/s1@newest:1" {
		t.Errorf("got %s, %v", got, err)
	}
	if known := b.Known(); len(known) != 1 || known[0] != announcementOf("n1/s1", 6, 0, "newest:1") {
		t.Errorf("tells others %+v", known)
	}
}

func TestAnAddressThatLeadsNowhereIsForgotten(t *testing.T) {
	b := newTestBook(statetest.Apply(t, statetest.NewMap(1, 1), statetest.Register("n1", "s1", 5)))
	for range 2 { // a forgotten address is accepted again, because the node may repeat it
		b.Record(announcementOf("n1/s1", 1<<40, 1, "nowhere:1"))
		b.Forget("n1/s1@elsewhere:1")
		b.Forget("n2/s2@nowhere:1")
		if got, _ := b.ServerAddr("n1/s1"); got != "n1/s1@nowhere:1" {
			t.Errorf("got %s", got)
		}
		b.Forget("n1/s1@nowhere:1")
		if got, _ := b.ServerAddr("n1/s1"); got != "n1/s1@n1:1" {
			t.Errorf("got %s", got)
		}
	}
}

func TestBookWithoutAMap(t *testing.T) {
	b := newTestBook(nil)
	if got, err := b.ServerAddr("n1/s1"); err == nil {
		t.Errorf("knows %s", got)
	}
	b.Record(announcementOf("n1/s1", 1, 1, "n1:1"))
	b.Record(announcementOf("n9/s9", 9, 9, "somewhere:1"))
	for id, want := range map[raft.ServerID]raft.ServerAddress{"n1/s1": "n1/s1@n1:1", "n9/s9": "n9/s9@n9:1"} {
		if got, err := b.ServerAddr(id); err != nil || got != want {
			t.Errorf("%s: got %s, %v", id, got, err)
		}
	}
	for i := range 2 * MaxServers {
		b.Record(announcementOf(fmt.Sprintf("n%d/s", i), 1, 1, "many:1"))
	}
	if n := len(b.Known()); n != MaxServers {
		t.Errorf("keeps %d announcements, want %d", n, MaxServers)
	}
	b.Record(announcementOf("n1/s1", 2, 2, "moved:1"))
	if got, err := b.ServerAddr("n1/s1"); err != nil || got != "n1/s1@moved:1" {
		t.Errorf("a full book does not follow: %s, %v", got, err)
	}
}

// TestGossipConverges sends announcements to address books in any order. A book
// that has received the announcement of a server's last start, from any source,
// must keep that address.
func TestGossipConverges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := statetest.NewMap(1, 1)
		books := []*AddressBook{newTestBook(nil), newTestBook(m), newTestBook(m)}
		var told []Announcement
		var incarnation, starts uint64
		for range rapid.IntRange(1, 20).Draw(t, "steps") {
			switch rapid.IntRange(0, 4).Draw(t, "step") {
			case 0: // it starts at another address
				starts++
				told = append(told, announcementOf("n1/s1", incarnation, starts, fmt.Sprintf("host-%d:1", starts)))
			case 1: // and registers
				if starts == 0 {
					continue
				}
				incarnation++
				c := statetest.Register("n1", "s1", incarnation)
				c.Node.RaftAddr = fmt.Sprintf("host-%d:1", starts)
				m, _ = state.Apply(c, m, statetest.Term)
				books[rapid.IntRange(1, 2).Draw(t, "follower")].State.Set(m)
			case 2: // one book sends its entries to another
				from, to := rapid.SampledFrom(books).Draw(t, "from"), rapid.SampledFrom(books).Draw(t, "to")
				for _, a := range from.Known() {
					to.Record(a)
				}
			default:
				if len(told) > 0 {
					rapid.SampledFrom(books).Draw(t, "book").Record(rapid.SampledFrom(told).Draw(t, "told"))
				}
			}
		}
		if starts == 0 {
			return
		}
		last := announcementOf("n1/s1", incarnation, starts, fmt.Sprintf("host-%d:1", starts))
		for _, b := range books {
			b.Record(last)
			for _, a := range told {
				b.Record(a)
			}
			if got, err := b.ServerAddr("n1/s1"); err != nil || !strings.HasSuffix(string(got), "@"+last.RaftAddr) {
				t.Fatalf("got %s, %v, want %s", got, err, last.RaftAddr)
			}
		}
	})
}
