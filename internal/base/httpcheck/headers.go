// Package httpcheck rejects the parts of an HTTP request that would change its meaning, if the handler
// does not implement them. For example, a handler that ignored If-Match would write unconditionally and
// report success. The APIs of the library and of the store share these checks.
//
// Harmless input passes, such as the headers of proxies and the cache validators of browsers.
package httpcheck

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// Traits says which optional parts of a request a handler implements.
type Traits uint8

const (
	// Conditional handlers evaluate If-Match, and for a write If-None-Match.
	Conditional Traits = 1 << iota
	// Expiring handlers apply the header Clusterkit-TTL.
	Expiring
	// Idempotent handlers may get a request ID. They either record it, or a retry has no further effect.
	Idempotent
	// ReadOnly handlers change nothing. The methods GET and HEAD imply it.
	ReadOnly
	// Bodyless handlers read no body, although their method allows one.
	Bodyless
)

// Has reports whether t includes the trait.
func (t Traits) Has(trait Traits) bool { return t&trait != 0 }

// Request returns an error for a header or a body that a handler with these traits would ignore.
func Request(r *http.Request, traits Traits) error {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		traits |= ReadOnly
	}
	for name, values := range r.Header {
		for _, value := range values {
			err := checkHeader(r, traits, name, value)
			if err == nil && !traits.Has(ReadOnly) {
				err = checkWriteHeader(r, traits, name, value)
			}
			if err != nil {
				return fmt.Errorf("header %s: %w", name, err)
			}
		}
	}
	if traits.Has(Bodyless) {
		return checkNoBody(r)
	}
	return nil
}

var errUnconditional = errors.New("this request does not support conditions: leave it out; " +
	"only /v1/kv/KEY takes them as headers, and /v1/batch in the field if of each command")

// plainEncodings are the values of Content-Encoding that need no decoding. Some clients send their charset there.
var plainEncodings = []string{"", "identity", "none", "binary", "utf-8", "utf8", "ascii", "us-ascii", "iso-8859-1"}

// checkHeader checks one value of a header that matters to both reads and writes. name is in canonical form.
func checkHeader(r *http.Request, traits Traits, name, value string) error {
	switch name {
	case "If-Match":
		alwaysMet := value == "*" && traits.Has(ReadOnly)
		if !traits.Has(Conditional) && !alwaysMet {
			return errUnconditional
		}
	case "Content-Encoding":
		if r.ContentLength != 0 && !slices.Contains(plainEncodings, strings.ToLower(value)) {
			return fmt.Errorf("the node does not decode %.40q: send the body decoded, or leave the header out to store the bytes as they are", value)
		}
	case "X-Http-Method-Override", "X-Http-Method", "X-Method-Override":
		if value != "" && !strings.EqualFold(value, r.Method) {
			return fmt.Errorf("it is not supported: send the request with the method %.40q", value)
		}
	case "Clusterkit-Db", "Clusterkit-Database":
		return errors.New("it is not supported: select a database with the query parameter db")
	}
	return nil
}

// checkWriteHeader is like [checkHeader], for the headers that a read may ignore.
func checkWriteHeader(r *http.Request, traits Traits, name, value string) error {
	switch name {
	case "If-None-Match":
		if !traits.Has(Conditional) {
			return errUnconditional
		}
	case "If-Unmodified-Since", "If-Range":
		if r.Header.Get("If-Match") == "" { // HTTP gives that precedence
			return errors.New("it is not supported: for a conditional write of a key, use If-Match with its version")
		}
	case "Content-Range", "Range":
		wholeBody := fmt.Sprintf("bytes 0-%d/%d", r.ContentLength-1, r.ContentLength)
		if value != wholeBody {
			return errors.New("partial writes are not supported: send the whole value, or use the Redis command SETRANGE")
		}
	case "Clusterkit-Ttl":
		if r.Method == http.MethodDelete {
			return nil // nothing is left that could expire
		}
		if !traits.Has(Expiring) {
			return errors.New("this request sets no expiry: leave it out; a batch takes ttl_ms in each command")
		}
		return checkSingle(r, name, value)
	case "Clusterkit-Client", "Clusterkit-Seq":
		if !traits.Has(Idempotent) {
			return errors.New("this request does not support a request ID, so a retry would execute it again: leave it out")
		}
		return checkSingle(r, name, value)
	}
	return nil
}

// checkSingle checks a value of a header of which handlers read only the first, and take "" for none.
func checkSingle(r *http.Request, name, value string) error {
	switch {
	case value == "":
		return errors.New("it is empty: give it a value, or leave it out")
	case value != r.Header.Get(name):
		return errors.New("it has several values: use it only once")
	default:
		return nil
	}
}
