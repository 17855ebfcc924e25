package httpkit

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
)

// This file rejects the parts of a request that would change its meaning, if the handler does not implement
// them. For example, a handler that ignored If-Match would write unconditionally and report success.
//
// Input is rejected only if ignoring it gives a wrong result. Everything else passes, however needless it is,
// because proxies and HTTP libraries may add it.

// Traits says which optional parts of a request a handler implements.
type Traits uint8

const (
	// Conditional handlers evaluate If-Match, and for a write If-None-Match.
	Conditional Traits = 1 << iota
	// Expiring handlers apply the header Clusterkit-TTL, or store nothing that could expire.
	Expiring
	// Idempotent handlers may get a request ID. They either record it, or a retry does no harm.
	Idempotent
	// ReadOnly handlers change nothing. The methods GET and HEAD imply it.
	ReadOnly
	// Bodyless handlers read no body, although their method allows one.
	Bodyless
	// NeverCreates handlers change only what exists, so they meet If-Match: *.
	NeverCreates
	// OnlyCreates handlers fail if their target exists, so they meet If-None-Match: *.
	OnlyCreates

	// Action has the traits of an administrative action on something that exists, such as a drain.
	Action = Expiring | Idempotent | NeverCreates
)

// Has reports whether t includes the trait.
func (t Traits) Has(trait Traits) bool { return t&trait != 0 }

func isWrite(r *http.Request, traits Traits) bool {
	return !IsRead(r) && !traits.Has(ReadOnly)
}

// CheckRequest returns an error for a header or a body that a handler with these traits must not ignore.
func CheckRequest(r *http.Request, traits Traits) error {
	for name, values := range r.Header {
		for _, value := range values {
			if err := checkHeader(r, traits, name, value); err != nil {
				return fmt.Errorf("header %s: %w", name, err)
			}
		}
	}
	if traits.Has(Bodyless) {
		return checkNoArguments(r)
	}
	return nil
}

var errUnconditional = errors.New("this request does not support conditions: leave it out; " +
	"only /v1/kv/KEY takes them as headers, and /v1/batch in the field if of each command")

// checkHeader checks one value of a header. name is in canonical form.
func checkHeader(r *http.Request, traits Traits, name, value string) error {
	switch {
	case value == "":
	case name == "X-Http-Method-Override", name == "X-Http-Method", name == "X-Method-Override":
		bothRead := strings.EqualFold(value, http.MethodGet) && !isWrite(r, traits)
		if !bothRead && !strings.EqualFold(value, r.Method) {
			return fmt.Errorf("it is not supported: send the request with the method %.40q", value)
		}
	case isWrite(r, traits):
		return checkWriteHeader(r, traits, name, value)
	}
	return nil
}

// checkWriteHeader is like [checkHeader], for the headers that a read may ignore.
func checkWriteHeader(r *http.Request, traits Traits, name, value string) error {
	switch name {
	case "If-Match":
		alwaysMet := value == "*" && traits.Has(NeverCreates)
		if !traits.Has(Conditional) && !alwaysMet {
			return errUnconditional
		}
	case "If-None-Match":
		alwaysMet := value == "*" && traits.Has(OnlyCreates)
		if !traits.Has(Conditional) && !alwaysMet {
			return errUnconditional
		}
	case "If-Unmodified-Since":
		if r.Header.Get("If-Match") == "" { // HTTP gives that precedence
			return errors.New("it is not supported: for a conditional write of a key, use If-Match with its version")
		}
	case "Clusterkit-Ttl":
		if !traits.Has(Expiring) && r.Method != http.MethodDelete && value != "0" {
			return errors.New("this request sets no expiry: leave it out")
		}
	case "Clusterkit-Client", "Clusterkit-Seq":
		if !traits.Has(Idempotent) {
			return errors.New("this request does not support a request ID, so a retry would execute it again: leave it out")
		}
	}
	return nil
}
