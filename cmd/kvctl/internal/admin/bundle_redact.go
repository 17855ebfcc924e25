package admin

import (
	"bytes"
	"encoding/json"
	"regexp"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/diagnostic"
	"github.com/skshohagmiah/clusterkit/internal/identity"
	"github.com/skshohagmiah/clusterkit/kvstore/client"
)

// No route of a bundle returns a secret or a value on purpose. But names, settings and errors are free
// text, into which a user or an application may have put one. This file removes those.

// wordCharacter matches one character of a word, also inside a JSON string. It matches no quote and no
// half of an escape, so JSON stays valid.
const wordCharacter = `(?:[^\s"\\]|\\\\|\\u[0-9a-f]{4})`

// secretPatterns match secrets. Their two groups are the text before and after the secret.
var secretPatterns = []*regexp.Regexp{
	// The credentials in a URL.
	regexp.MustCompile(`(://)` + wordCharacter + `*(@)`),
	// An assignment, such as JOIN_TOKEN=abc.
	regexp.MustCompile(`(?i)((?:token|secret|password|access_key|access_key_id)=)` + wordCharacter + `+()`),
	// The token of a user.
	regexp.MustCompile(`([0-9a-f]{32}\.)[a-z2-7]{32}()`),
}

// redactor removes secrets from text or JSON.
type redactor struct {
	// credentials are those of kvctl itself, plain and with the escapes of JSON.
	credentials [][]byte
}

func newRedactor(login identity.Login) redactor {
	const shortestToken = 8 // a shorter one would also match ordinary words
	var r redactor
	for token := range strings.SplitSeq(login.Token+","+login.JoinToken, ",") {
		token = strings.TrimSpace(token)
		if len(token) >= shortestToken {
			quoted, _ := json.Marshal(token) // a string cannot fail
			r.credentials = append(r.credentials, quoted[1:len(quoted)-1], []byte(token))
		}
	}
	return r
}

func (r redactor) redact(content []byte) []byte {
	for _, credential := range r.credentials {
		content = bytes.ReplaceAll(content, credential, []byte(diagnostic.Secret))
	}
	for _, pattern := range secretPatterns {
		content = pattern.ReplaceAll(content, []byte("${1}"+diagnostic.Secret+"${2}"))
	}
	return content
}

// The library quotes the errors of an application's hooks and storage, which may contain anything, such
// as a row of its database. So the bundle keeps only the library's own words before the quote.

// omitted replaces the text that may be the application's.
const omitted = "(details omitted: see kvctl status)"

// quoteStart matches where the library may begin to quote an error.
var quoteStart = regexp.MustCompile(`: | \(|\n`)

func withoutQuote(message string) string {
	if at := quoteStart.FindStringIndex(message); at != nil {
		return message[:at[0]] + " " + omitted
	}
	return message
}

func omitApplicationErrorsFromStatus(s *client.Status) {
	for i := range s.Warnings {
		s.Warnings[i].Message = withoutQuote(s.Warnings[i].Message)
	}
	for i := range s.WaitingCopies {
		s.WaitingCopies[i].Waiting = withoutQuote(s.WaitingCopies[i].Waiting)
	}
}

// omitApplicationErrors returns the indented JSON of a library application's response, without its errors.
func omitApplicationErrors(content []byte) ([]byte, error) {
	decoder := json.NewDecoder(bytes.NewReader(content))
	decoder.UseNumber()
	var response any
	if err := decoder.Decode(&response); err != nil {
		return nil, err
	}
	return json.MarshalIndent(omitErrorsIn("", response), "", "  ")
}

// omitErrorsIn returns the value of a JSON field without the application's errors.
func omitErrorsIn(field string, value any) any {
	switch value := value.(type) {
	case map[string]any:
		for name, inner := range value {
			value[name] = omitErrorsIn(name, inner)
		}
	case []any:
		for i, inner := range value {
			value[i] = omitErrorsIn(field, inner)
		}
	case string:
		switch field {
		case "error":
			return omitted
		case "warnings", "waiting":
			return withoutQuote(value)
		}
	}
	return value
}
