package httpcheck

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
)

// maxFiller is the length from which a body is rejected, whatever it contains.
const maxFiller = 4 << 10

// argumentSyntax has the characters of a form or of JSON with content, as in ttl=1m and {"dry_run":true}.
const argumentSyntax = "=:["

// checkNoBody returns an error if the body may have arguments. It accepts filler that clients send only to
// make a POST, such as {} or the x of curl -d x. It reads that to its end, because only then does net/http
// cancel the context of a request whose client disconnects.
func checkNoBody(r *http.Request) error {
	if r.ContentLength == 0 {
		return nil
	}
	start, err := io.ReadAll(io.LimitReader(r.Body, maxFiller))
	if err != nil {
		return fmt.Errorf("body: this request takes none, and it did not arrive completely: %w", err)
	}
	if len(start) == maxFiller || hasArguments(start) {
		return errors.New("body: this request takes none: leave it out; GET /openapi.json lists the query parameters")
	}
	return nil
}

// hasArguments reports whether a body may be meant to change the request. A JSON object that only
// annotates it, such as {"reason":"maintenance"}, is not.
func hasArguments(body []byte) bool {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(body, &fields); err != nil {
		return bytes.ContainsAny(body, argumentSyntax)
	}
	for name := range fields {
		if !annotationName.MatchString(name) {
			return true
		}
	}
	return false
}
