package admin

import (
	"strings"
	"testing"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

func TestOnlyALimitBelowTheDefaultIsNamed(t *testing.T) {
	for limit, want := range map[int64]bool{0: false, 64 << 10: true, 32 << 20: false, 1 << 30: false} {
		l := migrations{nodes: map[string]api.Migrations{"node-4": {Throttle: api.ThrottleState{BytesPerSecond: limit}}}}
		l.Moves = make([]move, 1)
		var note strings.Builder
		l.printLowLimit(&note)
		if named := strings.Contains(note.String(), "64.0 KiB/s, and the default is 32.0 MiB/s"); named != want || !want && note.Len() > 0 {
			t.Errorf("with the limit %d, the note is %q", limit, &note)
		}
	}
}
