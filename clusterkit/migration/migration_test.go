package migration

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestPhases(t *testing.T) {
	copying := Facts{Needed: true, Slot: true, Limit: 2, Source: "a", Primary: "a"}
	with := func(change func(*Facts)) Facts {
		f := copying
		change(&f)
		return f
	}
	for name, tc := range map[string]struct {
		facts   Facts
		phase   Phase
		waiting string
	}{
		"in sync":                   {Facts{InSync: true, Needed: true, Paused: true}, InSync, ""},
		"the log suffices":          {Facts{Primary: "a"}, CatchingUp, ""},
		"no primary":                {Facts{}, CatchingUp, "no primary"},
		"no lease":                  {Facts{Primary: "a", NoLease: true}, CatchingUp, "links to the primary a"},
		"the log is full":           {Facts{Primary: "a", Unwritten: "no space"}, CatchingUp, "no space"},
		"compared":                  {Facts{Primary: "a", Comparing: true}, Comparing, ""},
		"pauses do not stop a log":  {Facts{Primary: "a", Paused: true}, CatchingUp, ""},
		"copying":                   {copying, Copying, ""},
		"copying without a primary": {with(func(f *Facts) { f.Primary = "" }), Copying, ""},
		"paused":                    {with(func(f *Facts) { f.Paused = true; f.Stalled = "cut" }), Waiting, "paused"},
		"cut":                       {with(func(f *Facts) { f.Stalled = "a does not answer" }), Copying, "a does not answer"},
		"the disk is full":          {with(func(f *Facts) { f.Unwritten = "no space" }), Copying, "no space"},
		"cut, and full":             {with(func(f *Facts) { f.Stalled, f.Unwritten = "a does not answer", "no space" }), Copying, "no space"},
		"full, and paused":          {with(func(f *Facts) { f.Unwritten, f.Paused = "no space", true }), Waiting, "paused"},
		"silent":                    {with(func(f *Facts) { f.Silent = 4900 * time.Millisecond }), Copying, "a has sent nothing for 4s"},
		"hardly silent":             {with(func(f *Facts) { f.Silent = time.Second }), Copying, ""},
		"between attempts":          {with(func(f *Facts) { f.Slot = false; f.Stalled = "damaged" }), Waiting, "damaged"},
		"no slot":                   {with(func(f *Facts) { f.Slot = false; f.Ahead = 3 }), Waiting, "migration limit (2), with 3 ahead"},
		"the source is busy":        {with(func(f *Facts) { f.Busy = true; f.Slot = false }), Waiting, "source a is already sending"},
	} {
		t.Run(name, func(t *testing.T) {
			phase, waiting := tc.facts.Phase()
			if phase != tc.phase || (waiting == "") != (tc.waiting == "") || !strings.Contains(waiting, tc.waiting) {
				t.Errorf("%q because %q, want %q because %q", phase, waiting, tc.phase, tc.waiting)
			}
		})
	}
}

func TestAdmission(t *testing.T) {
	plain, urgent, paused := Applicant{}, Applicant{Urgent: true}, Applicant{Paused: true}
	for _, tc := range []struct {
		requests     []Applicant
		limit, taken int
		want         []int
	}{
		{nil, 2, 0, nil},
		{[]Applicant{plain, plain, plain}, 2, 0, []int{0, 1}},
		{[]Applicant{plain, plain, plain}, 2, 1, []int{0}},
		{[]Applicant{plain}, 2, 2, nil},
		{[]Applicant{plain}, 1, 3, nil}, // the limit was lowered
		{[]Applicant{paused, plain}, 1, 0, []int{1}},
		{[]Applicant{plain, plain, urgent}, 2, 0, []int{2, 0}},
		{[]Applicant{plain, urgent, urgent}, 1, 1, []int{1, 2}},
		{[]Applicant{{Paused: true, Urgent: true}}, 1, 1, []int{0}},
	} {
		if got := Admit(tc.requests, tc.limit, tc.taken); !slices.Equal(got, tc.want) {
			t.Errorf("of %+v, with %d of %d slots taken, %v are admitted, want %v", tc.requests, tc.taken, tc.limit, got, tc.want)
		}
	}
}

func TestProgress(t *testing.T) {
	for _, tc := range []struct {
		p     Progress
		rate  float64
		total uint64
		eta   time.Duration
	}{
		{Progress{}, 100, 0, 0},
		{Progress{TotalItems: 10}, 100, 0, 0},
		{Progress{Items: 5, TotalItems: 10, Bytes: 500}, 100, 1000, 5 * time.Second},
		{Progress{Items: 5, TotalItems: 10, Bytes: 500}, 0, 1000, 0},
		{Progress{Items: 10, TotalItems: 10, Bytes: 1234}, 100, 1234, 0},
		{Progress{Items: 11, TotalItems: 10, Bytes: 1100}, 100, 1100, 0},
		{Progress{Items: 1, TotalItems: 1 << 62, Bytes: 1 << 40}, 1, math.MaxUint64, 0},
	} {
		eta, ok := tc.p.ETA(tc.rate)
		if got := tc.p.Total(); got != tc.total && tc.total != math.MaxUint64 {
			t.Errorf("%+v has a total of %d, want %d", tc.p, got, tc.total)
		}
		if eta.Round(time.Millisecond) != tc.eta || ok && tc.total == 0 {
			t.Errorf("%+v at %v: %v, %v, want %v", tc.p, tc.rate, eta, ok, tc.eta)
		}
	}
}

func TestMeterFollowsTheRate(t *testing.T) {
	var m Meter
	at, sent := time.Duration(0), uint64(0)
	for _, rate := range []uint64{1 << 20, 4 << 20, 0} {
		for range 200 {
			m = m.Observe(at, sent)
			at += 100 * time.Millisecond
			sent += rate / 10
		}
		if got := m.Rate(); math.Abs(got-float64(rate)) > float64(1<<20)/50 {
			t.Errorf("the rate is %v after 20 s at %d", got, rate)
		}
	}
	if m = m.Observe(at, 0); m.Rate() != 0 {
		t.Errorf("the rate after a restart is %v", m.Rate())
	}
}

func TestBurstsAndChunks(t *testing.T) {
	for _, rate := range []float64{1, MinBytesPerSecond, 1 << 20, 1 << 30, math.Inf(1)} {
		if b := Burst(rate); b < 1 || float64(b) > max(rate/20, 1) || b > 64<<10 {
			t.Errorf("at %v, %d bytes may go at once", rate, b)
		}
		if c := ChunkBytes(rate); c < 64<<10 || c > 1<<20 {
			t.Errorf("at %v, chunks have %d bytes", rate, c)
		}
	}
}
