package httpcheck

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
)

// maxEmptyBody is the length from which a body counts as content, even if it is all white space.
const maxEmptyBody = 64

// emptyBodies are what HTTP clients send if their caller has no body for a POST.
var emptyBodies = []string{"", "{}", "null", `""`}

// checkNoBody returns an error if the body has content. Otherwise it reads the body to its end. Only
// after that does net/http cancel the context of a request whose client disconnects.
func checkNoBody(r *http.Request) error {
	if r.ContentLength == 0 {
		return nil
	}
	start, err := io.ReadAll(io.LimitReader(r.Body, maxEmptyBody))
	if err != nil {
		return fmt.Errorf("body: this request takes none, and it did not arrive completely: %w", err)
	}
	content := strings.Join(strings.Fields(string(start)), "")
	if len(start) == maxEmptyBody || !slices.Contains(emptyBodies, content) {
		return errors.New("body: this request takes none: leave it out; GET /openapi.json lists the query parameters")
	}
	return nil
}
