package slowdisk

import (
	"testing"
	"time"
)

const ms = time.Millisecond

// light returns the readings of disks with these latencies and little load.
func light(latencies ...time.Duration) (readings []Reading) {
	for _, l := range latencies {
		readings = append(readings, Reading{Latency: l, BytesPerSecond: 100 << 10})
	}
	return readings
}

// observe shows the judge the same readings for a while.
func (j *Judge) observe(d time.Duration, own Reading, peers []Reading) (v Verdict) {
	for range d / Interval {
		v = j.Observe(own, peers, false)
	}
	return v
}

func TestWhichDisksAreSlow(t *testing.T) {
	busy := Reading{Latency: 80 * ms, BytesPerSecond: 100 << 20}
	for name, tt := range map[string]struct {
		own   Reading
		peers []Reading
		slow  bool
	}{
		"one of three":                {light(100 * ms)[0], light(ms, ms), true},
		"one of two":                  {light(30 * ms)[0], light(5 * ms), true},
		"two of three":                {light(100 * ms)[0], light(100*ms, ms), true},
		"four of five":                {light(100 * ms)[0], light(100*ms, 100*ms, 100*ms, ms), false},
		"all alike":                   {light(300 * ms)[0], light(100*ms, 200*ms), false},
		"below the floor":             {light(19 * ms)[0], light(ms/10, ms/10), false},
		"idle":                        {Reading{}, light(ms, ms), false},
		"alone":                       {light(time.Second)[0], nil, false},
		"busier than the others":      {busy, light(ms, ms), false},
		"as busy as a faster one":     {busy, append(light(ms), Reading{5 * ms, 90 << 20}), true},
		"as busy as an equal one":     {busy, append(light(ms, ms, ms), busy), false},
		"less busy than faster disks": {light(100 * ms)[0], []Reading{{5 * ms, 90 << 20}}, true},
	} {
		if got := new(Judge).observe(time.Hour, tt.own, tt.peers); got.Slow != tt.slow {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestStallsAreForgotten(t *testing.T) {
	var j Judge
	for range 100 {
		if j.observe(slowAfter-Interval, light(time.Second)[0], light(ms, ms)).Slow {
			t.Fatal("a stall makes the disk slow")
		}
		j.observe(slowAfter, light(ms)[0], light(ms, ms))
	}
}

func TestRefutedSuspicionIsNotRepeatedAtOnce(t *testing.T) {
	var j Judge
	own := light(60 * ms)[0]
	j.observe(time.Second, own, light(ms, ms))
	j.observe(time.Second, own, light(50*ms, 50*ms))
	if j.observe(excuseLasts/2, own, light(ms, ms)); j.State() != Fast {
		t.Errorf("the disk is %s, although the others were as slow when they tried", j.State())
	}
	if !j.observe(excuseLasts, own, light(ms, ms)).Slow {
		t.Error("the excuse does not end")
	}
}

// The probation of the node restarts with each interval in which the disk is not clearly fast.
func TestAnAvoidedDiskIsSlowAgainAtOnce(t *testing.T) {
	var j Judge
	peers := light(ms, ms)
	j.observe(slowAfter, light(100 * ms)[0], peers)
	if j.Observe(light(ms)[0], peers, true).Slow || j.State() != Slow {
		t.Errorf("a fast disk on probation has the verdict %+v, and the state %s", j.verdict, j.State())
	}
	if !j.Observe(light(15 * ms)[0], peers, true).Slow {
		t.Error("the relapse does not count")
	}
}

func TestWhatEndsSlow(t *testing.T) {
	peers := light(ms, ms)
	for name, tt := range map[string]struct {
		then    func(*Judge) Verdict
		returns bool
	}{
		"all disks become as slow": {func(j *Judge) Verdict { return j.observe(Interval, light(100 * ms)[0], light(90*ms, 90*ms)) }, true},
		"it is fast and alone":     {func(j *Judge) Verdict { return j.observe(Interval, light(ms)[0], nil) }, true},
		"just below the floor":     {func(j *Judge) Verdict { return j.observe(time.Hour, light(15 * ms)[0], peers) }, false},
		"nothing is measured":      {func(j *Judge) Verdict { return j.observe(time.Hour, Reading{}, peers) }, false},
	} {
		var j Judge
		j.observe(slowAfter, light(100 * ms)[0], peers)
		if got := tt.then(&j); got.Slow == tt.returns {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestWaitsForAProcessorAreNotTheDisks(t *testing.T) {
	whole, disk := readingOf([]Sample{{Latency: 30 * ms, Late: 20 * ms}, {Latency: time.Second, Late: 30 * ms}, {Latency: 20 * ms, Late: 25 * ms}})
	if whole.Latency != 30*ms || disk.Latency != 5*ms {
		t.Errorf("the whole latency is %v, and that of the disk %v", whole.Latency, disk.Latency)
	}
}
