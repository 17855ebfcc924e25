package httpapi

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/skshohagmiah/clusterkit/clusterkit/internal/fault"
	"github.com/skshohagmiah/clusterkit/internal/base/httpcheck"
)

// input declares what an endpoint reads from a request, besides the path.
type input struct {
	parameters []string
	body       bool
}

// query is the input of an endpoint with these query parameters and no body.
func query(parameters ...string) input { return input{parameters: parameters} }

// check wraps an endpoint, and rejects requests with a part that the endpoint would ignore.
func (in input) check(next Endpoint) Endpoint {
	return func(w *Responder, r *http.Request) error {
		traits := httpcheck.Idempotent // each change names the state to reach
		if !in.body && r.Method != http.MethodGet && r.Method != http.MethodHead {
			traits |= httpcheck.Bodyless
		}
		err := httpcheck.LenientQuery(r, in.parameters...)
		if err == nil {
			err = httpcheck.Request(r, traits)
		}
		if err != nil {
			return fmt.Errorf("%w: %w", fault.ErrBadRequest, err)
		}
		return next(w, r)
	}
}

// checkLossless returns an error if decoding a JSON object into a struct has dropped or replaced a part
// of the text. encoding/json does that silently, for example with the first of two fields of one name.
func checkLossless(object []byte) error {
	if !json.Valid(object) {
		return errors.New("there is more data after the JSON value")
	}
	if !utf8.Valid(object) {
		return errors.New("it is not valid UTF-8")
	}
	decoder := json.NewDecoder(bytes.NewReader(object))
	if _, err := decoder.Token(); err != nil { // the opening brace
		return err
	}
	seen := map[string]bool{}
	for decoder.More() {
		token, err := decoder.Token()
		if err != nil {
			return err
		}
		name := strings.ToLower(fmt.Sprint(token))
		if seen[name] {
			return fmt.Errorf("field %q appears twice", name)
		}
		seen[name] = true
		if err := decoder.Decode(new(json.RawMessage)); err != nil {
			return err
		}
	}
	return nil
}
