package httpkit

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
)

// These match the names with which clients ask for another effect of a write, in lowercase and without - and _.
// All other unknown names pass, because proxies, caches and tracers add their own.
var (
	// switchName matches the arguments that the value 0 turns off.
	switchName = regexp.MustCompile(`^(dry|dryrun|preview|simulate|noop|checkonly|validateonly|nx|xx` +
		`|ttl(ms|s|seconds)?|ex|px|expir.*|db|database|wait|recurse|recursive)$`)
	// conditionName matches conditions. For them, 0 and false are values like any other.
	conditionName = regexp.MustCompile(`^(cas|version|if(not|none)?(match|version|absent|present|exists)?|prev(value|index|exist))$`)
	// scopeName matches the arguments that say what to do, and to what.
	scopeName = regexp.MustCompile(`^((node|partition)(id)?s?|op|drain|undrain|remove|weights|replicationfactor)$`)

	separators = strings.NewReplacer("-", "", "_", "")
)

// changesEffect reports whether a write would do something else than its sender expects, if the handler
// ignored this argument.
func changesEffect(r *http.Request, name, value string) bool {
	name = separators.Replace(strings.ToLower(name))
	switch {
	case switchName.MatchString(name):
		return !slices.Contains([]string{"", "0", "false", "no", "off"}, strings.ToLower(value))
	case scopeName.MatchString(name):
		repeatsPath := slices.Contains(strings.Split(r.URL.Path, "/"), value)
		return !repeatsPath
	default:
		return conditionName.MatchString(name) && value != ""
	}
}
