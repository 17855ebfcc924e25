package main

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/agnivade/levenshtein"
)

// environment has the environment variables of the process.
type environment map[string]string

// parseEnvironment reads entries like NODE_ID=node-1.
func parseEnvironment(entries []string) environment {
	env := environment{}
	for _, entry := range entries {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	return env
}

func (e environment) getenv(name string) string { return e[name] }

// plainName matches the names that a warning can print without quotes.
var plainName = regexp.MustCompile(`^[\w.-]+$`)

// misspellings returns a warning for each variable that was probably meant as one of the settings.
// They are no errors, because the environment also has the variables of other programs. The
// warnings omit the values, which may be secrets.
func (e environment) misspellings(settings []string) (warnings []string) {
	for _, name := range slices.Sorted(maps.Keys(e)) {
		if e[name] == "" || slices.Contains(settings, name) {
			continue
		}
		meant := meantSetting(name, settings)
		if meant == "" || e[meant] == e[name] {
			continue
		}
		if !plainName.MatchString(name) {
			name = strconv.Quote(name)
		}
		warnings = append(warnings, fmt.Sprintf("the environment variable %s is ignored, because there is no such setting: did you mean %s?", name, meant))
	}
	return warnings
}

var (
	// unrelated are common variables of other programs that resemble a setting.
	unrelated = []string{"HOSTNAME", "NODE_PID", "NODE_IDX", "NODE_IP", "NODE_IPS", "NODE_UID"}
	// ownPrefixes are what operators put before a setting, because other programs require a prefix.
	ownPrefixes = []string{"", "KV", "KVNODE", "KVSTORE", "CLUSTERKIT"}
	// spelling removes separators, and abbreviates words as the settings do.
	spelling = strings.NewReplacer("_", "", "-", "", ".", "", " ", "", "ADDRESSES", "ADDR", "ADDRESS", "ADDR", "DIRECTORY", "DIR")
)

// meantSetting returns the setting of which a name is a near miss, or "".
func meantSetting(name string, settings []string) string {
	name = strings.ToUpper(name)
	if slices.Contains(unrelated, name) {
		return ""
	}
	for _, prefix := range ownPrefixes {
		typed, hasPrefix := strings.CutPrefix(spelling.Replace(name), prefix)
		if !hasPrefix {
			continue
		}
		for _, setting := range settings {
			if isTypo(typed, spelling.Replace(setting)) {
				return setting
			}
		}
	}
	return ""
}

// Two short words often differ in one letter by chance, such as WEIGHT and HEIGHT. So the number
// of letters in a setting decides how much a typo may differ from it.
const (
	shortName = 6
	longName  = 13
)

// isTypo reports whether a word equals the intended one, or differs from it by a slip of the finger.
func isTypo(typed, intended string) bool {
	edits := levenshtein.ComputeDistance(typed, intended)
	switch {
	case edits == 2 && sortedLetters(typed) == sortedLetters(intended): // a transposition
		return true
	case len(intended) <= shortName:
		return edits <= 1 && typed[0] == intended[0]
	case len(intended) < longName:
		return edits <= 1
	default:
		return edits <= 2
	}
}

func sortedLetters(word string) string {
	letters := []rune(word)
	slices.Sort(letters)
	return string(letters)
}
