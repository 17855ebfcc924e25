package workload

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/skshohagmiah/clusterkit/kvstore/api"
)

// zipf returns the probability of each rank.
func zipf(n int) []float64 {
	p := make([]float64, n)
	sum := 0.0
	for i := range p {
		p[i] = 1 / math.Pow(float64(i+1), skew)
		sum += p[i]
	}
	for i := range p {
		p[i] /= sum
	}
	return p
}

// The two most frequent ranks have exact probabilities. The others are
// approximate, so they are compared in ranges that each grow by a factor of
// ten.
func TestZipfian(t *testing.T) {
	const n, draws = 1000, 300_000
	z := newZipfian(n)
	random := rand.New(rand.NewPCG(1, 2))
	counts := make([]float64, n)
	for range draws {
		counts[z.draw(random.Float64(), n)] += 1.0 / draws
	}
	want := zipf(n)
	for _, ranks := range []struct {
		from, to  int
		tolerance float64
	}{{0, 1, 0.01}, {1, 2, 0.02}, {2, 10, 0.25}, {10, 100, 0.05}, {100, 1000, 0.05}} {
		got, expected := 0.0, 0.0
		for i := ranks.from; i < ranks.to; i++ {
			got += counts[i]
			expected += want[i]
		}
		if math.Abs(got-expected) > ranks.tolerance*expected {
			t.Errorf("ranks %d to %d are drawn with %.4f, want %.4f", ranks.from, ranks.to-1, got, expected)
		}
	}
}

// A distribution that has grown item by item equals one that started at the
// final size.
func TestZipfianGrows(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		small := rapid.Uint64Range(1, 1000).Draw(t, "before")
		large := small + rapid.Uint64Range(0, 1000).Draw(t, "more")
		u := rapid.Float64Range(0, math.Nextafter(1, 0)).Draw(t, "u")
		grown, fresh := newZipfian(small), newZipfian(large)
		got, want := grown.draw(u, large), fresh.draw(u, large)
		if got != want || got >= large {
			t.Fatalf("rank %d of %d, want %d", got, large, want)
		}
	})
}

func TestDistributions(t *testing.T) {
	const n, draws = 100, 100_000
	frequencies := func(d Distribution) []float64 {
		c, random := newChooser(d, n), rand.New(rand.NewPCG(1, 2))
		counts := make([]float64, n)
		for range draws {
			counts[c.choose(random, n)] += 1.0 / draws
		}
		return counts
	}
	for i, p := range frequencies(Uniform) {
		if math.Abs(p-1.0/n) > 0.3/n {
			t.Errorf("key %d of a uniform distribution: %v", i, p)
		}
	}
	zipfian := frequencies(Zipfian)
	hottest := slices.Max(zipfian)
	if want := zipf(n)[0]; math.Abs(hottest-want) > 0.2*want || zipfian[0] == hottest {
		t.Errorf("the hottest key has %v, want about %v, elsewhere than in front", hottest, want)
	}
	latest := frequencies(Latest)
	if latest[n-1] != slices.Max(latest) || math.Abs(latest[n-1]-zipf(n)[0]) > 0.01 {
		t.Errorf("the latest key has %v", latest[n-1])
	}
}

func TestMixes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, mix := range Mixes {
		counts := map[Operation]float64{}
		for range 100_000 {
			counts[mix.choose(random.Float64())] += 1.0 / 1000
		}
		for _, o := range Operations {
			if math.Abs(counts[o]-mix.Shares[o]) > 1 {
				t.Errorf("%s: %.1f %% are %s, want %v", mix.Name, counts[o], o, mix.Shares[o])
			}
		}
	}
	for _, tc := range []struct{ name, shares, want string }{
		{"ycsb-z", "", "use one of: ycsb-a, ycsb-b, ycsb-c, ycsb-d, ycsb-e, ycsb-f, custom"},
		{"ycsb-a", "read=1", "only for workload custom"},
		{Custom, "read", "read=50,update=50"},
		{Custom, "red=1", "use some of: read, update"},
		{Custom, "read=-1", "0 or more"},
		{Custom, "read=NaN", "0 or more"},
		{Custom, "read=0", "empty"},
	} {
		if _, err := FindMix(tc.name, tc.shares); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%s %q: %v, want %q", tc.name, tc.shares, err, tc.want)
		}
	}
	if m, err := FindMix(Custom, "read=3,insert=1"); err != nil || m.Describe() != "75% read, 25% insert" {
		t.Errorf("%+v, %v", m, err)
	}
}

func TestSizes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for text, mean := range map[string]float64{"256": 256, "100-300": 200, "100:9,1100:1": 200, "96-104:1,200:1": 150} {
		s, err := ParseSize(text)
		if err != nil || s.String() != text {
			t.Errorf("%q reads %q, %v", text, s, err)
			continue
		}
		sum := 0.0
		for range 10_000 {
			sum += float64(s.choose(random)) / 10_000
		}
		if math.Abs(sum-mean) > 0.05*mean {
			t.Errorf("%s: mean %v, want %v", text, sum, mean)
		}
	}
	for _, text := range []string{"", "x", "1-", "300-100", "100:0", "100:-1", "100:NaN", "100,,200"} {
		if s, err := ParseSize(text); err == nil {
			t.Errorf("%q reads %v", text, s)
		}
	}
}

func TestValidate(t *testing.T) {
	for field, spoil := range map[string]func(*Config){
		"clients":        func(c *Config) { c.Clients = 0 },
		"keys":           func(c *Config) { c.Keys = 0 },
		"value size":     func(c *Config) { c.ValueSize = Fixed(MinValueSize - 1) },
		"value size is":  func(c *Config) { c.ValueSize = Fixed(api.MaxLargeValueBytes + 1) },
		"rate":           func(c *Config) { c.Rate = math.NaN() },
		"rate is":        func(c *Config) { c.Rate = -1 },
		"up to":          func(c *Config) { c.Rate = 1e12 },
		"ramp":           func(c *Config) { c.Ramp = -1 },
		"warmup":         func(c *Config) { c.Warmup = -1 },
		"duration":       func(c *Config) { c.Duration = 0 },
		"fill timeout":   func(c *Config) { c.FillTimeout = 0 },
		"verify timeout": func(c *Config) { c.VerifyTimeout = -1 },
		"distribution":   func(c *Config) { c.Distribution = "normal" },
		"mix":            func(c *Config) { c.Mix = Mix{} },
	} {
		cfg := Defaults()
		if err := cfg.Validate(); err != nil {
			t.Fatalf("defaults: %v", err)
		}
		spoil(&cfg)
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: %v", field, err)
		}
	}
}
