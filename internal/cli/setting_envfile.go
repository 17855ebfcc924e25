package cli

import (
	"iter"
	"regexp"
	"strings"
)

// maxValueLines limits the lines of one value.
const maxValueLines = 100

// Entry is a statement in a settings file.
type Entry struct {
	Reading
	// Line is the number of its first line.
	Line int
	// Name is the whole line unless Assigns is set. It may then be a secret.
	Name    string
	Assigns bool
}

var (
	assignment = regexp.MustCompile(`^(?:(?:export|set|declare\s+-x)[\s\pZ]+)?["']?([\w-]+)["']?[\s\pZ]*(?:=|:(?:\s|$))(.*)$`)
	// noEffect matches lines that only matter if a shell reads the file.
	noEffect = regexp.MustCompile(`^(set\s+[-+]([aeu]+|o\s+allexport)|export(\s+[A-Z][A-Z_]*)+)\s*(#.*)?$`)
	capitals = regexp.MustCompile(`^[A-Z_]+$`)
)

// Entries returns the statements in the text of a .env file. A value continues on the next
// line inside quotes and after a backslash. It never continues into the assignment of a
// setting, so a stray quote hides nothing.
func Entries(text string, isSetting func(name string) bool) iter.Seq[Entry] {
	return func(yield func(Entry) bool) {
		lines := strings.Split(text, "\n")
		for i := 0; i < len(lines); i++ {
			line := TrimSetting(lines[i])
			if IsComment(line) || noEffect.MatchString(line) {
				continue
			}
			e := Entry{Line: i + 1, Name: line}
			if m := assignment.FindStringSubmatch(line); m != nil {
				r, used := readValue(m[2], lines[i+1:min(i+maxValueLines, len(lines))], isSetting)
				e.Name, e.Assigns, e.Reading = m[1], true, r
				if err := checkShellSyntax(r.Value, TrimSetting(m[2])); e.Err == nil {
					e.Err = err
				}
				i += used
			}
			if !yield(e) {
				return
			}
		}
	}
}

// readValue reads the value that begins with text, and returns how many of the following
// lines belong to it.
func readValue(text string, following []string, isSetting func(string) bool) (r Reading, used int) {
	r = FromLine(text)
	inQuotes := r.Err != nil
	for i, line := range following {
		if m := assignment.FindStringSubmatch(TrimSetting(line)); m != nil && (isSetting(m[1]) || capitals.MatchString(m[1])) {
			break
		}
		start, backslash := strings.CutSuffix(text, `\`)
		switch {
		case backslash && (inQuotes || strings.HasSuffix(r.Value, `\`)):
			text = start + line
		case inQuotes:
			text += "\n" + line
		default:
			return r, used
		}
		if IsComment(line) {
			continue // a value does not end in a comment
		}
		if longer := FromLine(text); longer.Err == nil {
			// No release has read such a value, so it has no other reading.
			r, used, inQuotes = Reading{Value: longer.Value, Literal: longer.Value}, i+1, false
		}
	}
	return r, used
}

var (
	doubleQuoted  = regexp.MustCompile(`(?s)^"((?:[^"\\]|\\.)*)"(.*)$`)
	doubleEscapes = strings.NewReplacer(`\"`, `"`, `\\`, `\`, `\$`, `$`, "\\`", "`")
	singleEscapes = strings.NewReplacer(`'\''`, `'`, `'"'"'`, `'`, `\'`, `'`)
)

// unescape returns the value of a text whose content between the quotes is verbatim. It
// leaves \n and the like, on which shells and dotenv libraries disagree.
func unescape(text, verbatim string) string {
	if m := doubleQuoted.FindStringSubmatch(text); m != nil && IsComment(m[2]) {
		return doubleEscapes.Replace(m[1])
	}
	if strings.HasPrefix(text, "'") {
		return singleEscapes.Replace(verbatim)
	}
	return verbatim
}
