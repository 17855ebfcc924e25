package script

import (
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"testing"
)

//go:embed testdata/cases.lua
var casesText string

// checkCases compares the replies to the scripts of testdata/cases.lua with those that it states.
func checkCases(t *testing.T, reply func(source string) string) {
	t.Helper()
	for line := range strings.SplitSeq(casesText, "\n") {
		if line == "" || strings.HasPrefix(line, "--") {
			continue
		}
		source, want, _ := strings.Cut(line, " --> ")
		if got := reply(source); got != want {
			t.Errorf("%s\n got %s\nwant %s", source, got, want)
		}
	}
}

func TestCases(t *testing.T) {
	skipUnlessAmd64(t)
	p := newPatientPrimary()
	checkCases(t, func(source string) string { return strings.Join(p.result(source), " ") })
}

func TestCasesStateTheRepliesOfRedis(t *testing.T) {
	client := startRedis(t)
	checkCases(t, func(source string) string {
		reply, err := client.Eval(t.Context(), source, nil).Result()
		if err != nil {
			return err.Error()
		}
		if items, ok := reply.([]any); ok {
			return strings.TrimSuffix(fmt.Sprintln(items...), "\n")
		}
		return fmt.Sprint(reply)
	})
}

// These are the forms of Redis 7.4. Redis 7.0 writes arguments and doubles with 17 digits.
func TestEachUseOfANumberHasItsForm(t *testing.T) {
	p := newPatientPrimary()
	for literal, want := range map[string][]string{
		// argument, double, tostring and concatenation
		"19.99":        {"19.99", "19.99", "19.99"},
		"0.1 + 0.2":    {"0.30000000000000004", "0.30000000000000004", "0.3"},
		"1e15":         {"1000000000000000", "1000000000000000", "1e+15"},
		"-2^62":        {"-4611686018427387904", "-4611686018427387904", "-4.6116860184274e+18"},
		"2^63":         {"9223372036854776000", "9223372036854776000", "9.2233720368548e+18"},
		"1e19":         {"1e+19", "1e+19", "1e+19"},
		"1e-6":         {"0.000001", "0.000001", "1e-06"},
		"1e-7":         {"1e-7", "1e-7", "1e-07"},
		"0.0012345678": {"0.0012345678", "0.0012345678", "0.0012345678"},
		"0.0001234":    {"1.234e-4", "1.234e-4", "0.0001234"},
		"1e5 / 3":      {"3.3333333333333336e+4", "3.3333333333333336e+4", "33333.333333333"},
		"5e-324":       {"5e-324", "5e-324", "4.9406564584125e-324"},
		"-0":           {"0", "-0", "-0"},
		"-math.huge":   {"-inf", "-inf", "-inf"},
		`"-nan" + 1`:   {"-nan", "nan", "-nan"},
	} {
		got := p.result("local n = " + literal + ` return {redis.call("echo", n), {double = n}, tostring(n), n .. ""}`)
		if !slices.Equal(got, append(want, want[2])) {
			t.Errorf("%s has the forms %q, want %q", literal, got, want)
		}
	}
}
