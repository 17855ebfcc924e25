package diagnostic

import (
	"fmt"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/skshohagmiah/clusterkit/test/kit/release"
)

func TestProgramsReportANumberAndTheirCommit(t *testing.T) {
	const commit, pseudo = "0123456789ab", "v0.0.0-20260102030405-0123456789ab"
	for name, tc := range map[string]struct{ module, version, revision, want string }{
		"a tag":                  {module, "v1.2.3", commit + "cdef", "1.2.3 (" + commit + ")"},
		"a clone":                {module, pseudo, commit + "cdef", NextVersion + "-dev (" + commit + ")"},
		"a clone with changes":   {module, pseudo + "+dirty", commit + "cdef", NextVersion + "-dev+dirty (" + commit + ")"},
		"go install after a tag": {module, "v0.2.1-0.20260102030405-" + commit, "", NextVersion + "-dev (" + commit + ")"},
		"no git history":         {module, "(devel)", "", NextVersion + "-dev"},
		"an application":         {"example.com/shop", "v4.0.0", commit + "cdef", "v4.0.0 (" + commit + ")"},
		"its clone":              {"example.com/shop", pseudo, commit + "cdef", pseudo},
		"a single file":          {"", "", "", "unknown"},
	} {
		info := &debug.BuildInfo{
			Main:     debug.Module{Path: tc.module, Version: tc.version},
			Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: tc.revision}},
		}
		if got := describe(info); got != tc.want {
			t.Errorf("%s: the version is %q, want %q", name, got, tc.want)
		}
	}
}

func TestNextFollowsAllReleases(t *testing.T) {
	parts := func(number string) []int {
		p := make([]int, 3)
		if _, err := fmt.Sscanf(number, "%d.%d.%d", &p[0], &p[1], &p[2]); err != nil {
			t.Fatalf("%s: %v", number, err)
		}
		return p
	}
	for _, r := range release.All {
		if slices.Compare(parts(r.Number), parts(NextVersion)) >= 0 {
			t.Errorf("%s is released, so raise Next, which is %s", r.Number, NextVersion)
		}
	}
}
