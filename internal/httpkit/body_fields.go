package httpkit

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
)

const (
	// maxInspected is how much of a needless body is searched for arguments.
	maxInspected = 64 << 10
	// maxDiscarded is how much more of it is read.
	maxDiscarded = 8 << 20
)

// checkNoArguments returns an error if a body that the handler does not read asks for another effect. It
// reads the body to its end, because only then does net/http cancel the context of a request whose client
// disconnects.
func checkNoArguments(r *http.Request) error {
	if r.ContentLength == 0 {
		return nil
	}
	start, err := io.ReadAll(io.LimitReader(r.Body, maxInspected))
	if err == nil {
		_, err = io.Copy(io.Discard, http.MaxBytesReader(nil, r.Body, maxDiscarded))
	}
	if err != nil {
		return fmt.Errorf("body: this request takes none, and it did not arrive completely: %w", err)
	}
	query := r.URL.Query()
	for name, value := range bodyFields(string(start)) {
		if !query.Has(name) && changesEffect(r, name, value) {
			return fmt.Errorf("body: this request takes none, so %.40q would have no effect: leave it out; GET /openapi.json lists the query parameters", name)
		}
	}
	return nil
}

// multipartField captures the name and the first line of a field, as curl -F sends it.
var multipartField = regexp.MustCompile(`form-data; name="([^"]*)"\r\n\r\n([^\r]*)`)

// bodyFields returns the fields of a JSON object or a form. Other text has none.
func bodyFields(body string) map[string]string {
	fields := map[string]string{}
	var object map[string]any
	if json.Unmarshal([]byte(body), &object) == nil {
		for name, value := range object {
			if value != nil {
				fields[name] = fmt.Sprint(value)
			}
		}
		return fields
	}
	for _, match := range multipartField.FindAllStringSubmatch(body, -1) {
		fields[match[1]] = match[2]
	}
	if len(fields) == 0 && strings.Contains(body, "=") {
		return formFields(strings.TrimSpace(body))
	}
	return fields
}
