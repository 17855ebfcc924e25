package httpkit

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
)

// StrictQuery returns an error if a query is malformed, or has an unknown or a repeated parameter.
func StrictQuery(r *http.Request, known ...string) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return fmt.Errorf("query: %w; percent-encode the parameters", err)
	}
	for name, values := range query {
		switch {
		case len(known) == 0:
			return fmt.Errorf("query %s: this request takes no parameters", name)
		case !slices.Contains(known, name):
			return fmt.Errorf("query %s: unknown parameter, use %s", name, OrList(known))
		case len(values) > 1:
			return fmt.Errorf("query %s: use it only once", name)
		}
	}
	return nil
}

// OrList joins words in the form "a, b or c".
func OrList[S ~string](words []S) string {
	var b strings.Builder
	for i, word := range words {
		switch {
		case i > 0 && i == len(words)-1:
			b.WriteString(" or ")
		case i > 0:
			b.WriteString(", ")
		}
		b.WriteString(string(word))
	}
	return b.String()
}

// LenientQuery checks the query of a route that has always accepted unknown parameters. A known
// parameter must be well formed, and its first value counts. Others pass unless they ask for another effect
// of a write, as dry_run=true does.
func LenientQuery(r *http.Request, traits Traits, known ...string) error {
	if r.URL.RawQuery == "" {
		return nil
	}
	parsed := r.URL.Query() // it drops malformed pairs
	for name, value := range formFields(r.URL.RawQuery) {
		isKnown := slices.Contains(known, name)
		switch {
		case isKnown && !parsed.Has(name):
			return fmt.Errorf("query %s is malformed: percent-encode it, and separate parameters with &", name)
		case !isKnown && isWrite(r, traits) && changesEffect(r, name, value):
			return fmt.Errorf("query %.40q: this request has no such parameter, and was not executed: leave it out", name)
		}
	}
	return nil
}

// formFields returns the last value of each name in a query or a form. Unlike [url.ParseQuery], it
// keeps malformed pairs. A name alone has the value "true".
func formFields(text string) map[string]string {
	fields := map[string]string{}
	isSeparator := func(c rune) bool { return c == '&' || c == ';' }
	for pair := range strings.FieldsFuncSeq(text, isSeparator) {
		name, value, hasValue := strings.Cut(pair, "=")
		if !hasValue {
			value = "true"
		}
		fields[unescape(name)] = unescape(value)
	}
	return fields
}

func unescape(text string) string {
	if decoded, err := url.QueryUnescape(text); err == nil {
		return decoded
	}
	return text
}
