package admin

import (
	"encoding/json"
	"path"
	"regexp"
)

// The name of a key can be a secret, such as a session ID, and people pass bundles on. Nodes report
// keys in two ways: in JSON fields, and between quotes in warnings and errors. This file removes both.

const omittedName = `"(omitted)"`

// stringLiteral matches a string in JSON, in Go and in a metric.
const stringLiteral = `"(?:[^"\\\n]|\\.)*"`

var (
	jsonString = regexp.MustCompile(stringLiteral)
	keyField   = regexp.MustCompile(`"(?:key|key_base64)": *` + stringLiteral)
	// quotation also matches the beginning of one, in a message that was truncated.
	quotation = regexp.MustCompile(stringLiteral + `?`)
	// scriptError matches a warning that ends with the error of a script, which may name keys without quotes.
	scriptError = regexp.MustCompile(`( of script [0-9a-f]{40}.* most recently \S+ ago): .*`)
	// freeTextLabel matches the labels in which nodes before protocol 7 export keys and errors.
	freeTextLabel = regexp.MustCompile(`([{,](?:key|limit|error)=)` + stringLiteral)
)

// withoutKeyNames returns the content of a file without the names of keys.
func withoutKeyNames(name string, content []byte) []byte {
	switch {
	case path.Base(name) == metricsFile:
		return freeTextLabel.ReplaceAll(content, []byte("${1}"+omittedName))
	case path.Base(name) == settingsFile: // its quotes are the operator's
		return content
	case path.Ext(name) == ".json":
		content = keyField.ReplaceAllLiteral(content, []byte(`"key": `+omittedName))
		return jsonString.ReplaceAllFunc(content, literalWithoutKeyNames)
	default:
		return []byte(textWithoutKeyNames(string(content)))
	}
}

func literalWithoutKeyNames(literal []byte) []byte {
	var text string
	if err := json.Unmarshal(literal, &text); err != nil {
		return []byte(omittedName)
	}
	cleaned := textWithoutKeyNames(text)
	if cleaned == text {
		return literal
	}
	literal, _ = json.Marshal(cleaned) // a string cannot fail
	return literal
}

func textWithoutKeyNames(text string) string {
	text = scriptError.ReplaceAllString(text, "${1} "+omitted)
	return quotation.ReplaceAllLiteralString(text, omittedName)
}
