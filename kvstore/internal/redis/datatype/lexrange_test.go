package datatype_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

func TestRangesOfMembersWithUnequalScores(t *testing.T) {
	for _, tc := range []struct{ elements, low, high, want string }{
		{"1 a 2 b 3 c 4 d", "[c", "+", "c d"},
		{"1 a 2 b 3 c 4 d", "(a", "(d", "b c"},
		{"1 a 2 b 3 c 4 d", "-", "[b", "a b"},
		{"1 a 1 b 2 c 2 d", "[bb", "[z", "c d"},
		{"1 a 2 b 3 c 4 d", "[c", "[b", ""},
		{"1 c 2 a 3 d 4 b 5 e", "[c", "+", "c d e"}, // Redis also takes a and b
	} {
		s := newStore(t)
		s.do("ZADD z " + tc.elements)
		before := texts(s.do("ZRANGE z 0 -1"))
		bounds := tc.low + " " + tc.high
		want := strings.Fields(tc.want)
		s.do("ZRANGESTORE copy z " + bounds + " BYLEX")
		for _, read := range []string{"ZRANGEBYLEX z " + bounds, "ZRANGE z " + bounds + " BYLEX", "ZRANGE copy 0 -1"} {
			if got := texts(s.do(read)); !slices.Equal(got, want) {
				t.Errorf("%s in %s: got %q, want %q", read, tc.elements, got, want)
			}
		}
		for _, count := range []string{"ZLEXCOUNT z " + bounds, "ZREMRANGEBYLEX z " + bounds} {
			if got := s.do(count).Int; got != int64(len(want)) {
				t.Errorf("%s in %s: got %d, want %d", count, tc.elements, got, len(want))
			}
		}
		rest := slices.DeleteFunc(before, func(member string) bool { return slices.Contains(want, member) })
		if got := texts(s.do("ZRANGE z 0 -1")); !slices.Equal(got, rest) {
			t.Errorf("ZREMRANGEBYLEX z %s has left %q of %s", bounds, got, tc.elements)
		}
	}
}

func TestRangeOfMembersReadsLittleOfALargeSet(t *testing.T) {
	s := newStore(t)
	s.fill("ZADD z", "%[1]d %05[1]d", 20_000)
	for text, want := range map[string]string{
		"ZRANGEBYLEX z (15000 [15002":           "15001 15002",
		"ZRANGEBYLEX z [15000 + LIMIT 2 2":      "15002 15003",
		"ZREVRANGEBYLEX z (05000 - LIMIT 1 2":   "04998 04997",
		"ZRANGE z [00001 - BYLEX REV LIMIT 0 9": "00001 00000",
	} {
		if got := strings.Join(texts(s.do(text)), " "); got != want || s.reads > 40 {
			t.Errorf("%s: got %q after %d reads, want %q", text, got, s.reads, want)
		}
	}
}

func TestRangeOfMembersNeverTakesOthers(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for _, size := range []int{5, 70, 128, 129, 1000} {
		for range 10 {
			s := newStore(t)
			add := []string{"ZADD z"}
			for i := range size { // the scores put each member near its place
				add = append(add, fmt.Sprintf("%d %04d", i+random.IntN(9), i))
			}
			s.do(strings.Join(add, " "))
			first := random.IntN(size)
			low := fmt.Sprintf("%04d", first)
			high := fmt.Sprintf("%04d", first+random.IntN(size))

			before := texts(s.do("ZRANGE z 0 -1"))
			forward := texts(s.do("ZRANGEBYLEX z [" + low + " [" + high))
			backward := texts(s.do("ZREVRANGEBYLEX z [" + high + " [" + low))
			for _, member := range slices.Concat(forward, backward) {
				if member < low || member > high {
					t.Errorf("the range from %s to %s of %d members has %s", low, high, size, member)
				}
			}
			s.do("ZREMRANGEBYLEX z [" + low + " [" + high)
			rest := slices.DeleteFunc(before, func(member string) bool { return slices.Contains(forward, member) })
			if got := texts(s.do("ZRANGE z 0 -1")); !slices.Equal(got, rest) {
				t.Errorf("the removal from %s to %s of %d members has left %q, want %q", low, high, size, got, rest)
			}
		}
	}
}
