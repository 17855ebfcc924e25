package sandbox

import (
	"strconv"
	"strings"
	"testing"
)

func TestCompilerRefusesLargePrograms(t *testing.T) {
	names := func(prefix string) string {
		list := make([]string, 150)
		for i := range list {
			list[i] = prefix + strconv.Itoa(i)
		}
		return strings.Join(list, ",")
	}
	for want, source := range map[string]string{
		"at most 65536":           strings.Repeat(" ", MaxSource+1),
		"too many syntax levels":  "return " + strings.Repeat("{", 2000) + strings.Repeat("}", 2000),
		"more than 500 functions": strings.Repeat("f(function() end) ", maxFunctions+1),
		"more than 200 local":     "local " + names("a") + " local " + names("b"),
		"more than 255 upvalues":  "local " + names("a") + " return function() local " + names("b") + " return function() f(" + names("a") + ") f(" + names("b") + ") end end",
		"test:2: syntax error":    "\nreturn )",
	} {
		if _, err := Compile("test", source); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
