package diagnostic

import (
	"regexp"
	"runtime/debug"
	"strings"
)

// This file names the version of a program.

// NextVersion is the number of the release that this tree will become.
const NextVersion = "0.7.0"

const module = "github.com/skshohagmiah/clusterkit"

// commitDigits is the length of a commit in a version.
const commitDigits = 12

// pseudoVersion matches the end of the version that Go gives a commit without a tag.
var pseudoVersion = regexp.MustCompile(`\d{14}-([0-9a-f]{12})(\+dirty)?$`)

// Version returns the version of the program, with the commit that it was built from. A program
// of this module has the number of its tag, or else [NextVersion] with the suffix "-dev". An
// application that contains the library has the version of its own module.
func Version() string {
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return "unknown"
	}
	return describe(info)
}

func describe(info *debug.BuildInfo) string {
	version := info.Main.Version
	commit := commitOf(info)
	if info.Main.Path == module {
		version = number(version)
	}
	switch {
	case version == "":
		return "unknown"
	case strings.Contains(version, commit):
		return version
	default:
		return version + " (" + commit + ")"
	}
}

// number returns the release number for a version that Go has given this module.
func number(version string) string {
	tag, isVersion := strings.CutPrefix(version, "v")
	switch {
	case isVersion && !pseudoVersion.MatchString(version):
		return tag
	case strings.HasSuffix(version, "+dirty"):
		return NextVersion + "-dev+dirty"
	default:
		return NextVersion + "-dev"
	}
}

// commitOf returns the commit of a build, or "" if it is unknown.
func commitOf(info *debug.BuildInfo) string {
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" && len(s.Value) >= commitDigits {
			return s.Value[:commitDigits]
		}
	}
	if match := pseudoVersion.FindStringSubmatch(info.Main.Version); match != nil {
		return match[1]
	}
	return ""
}
