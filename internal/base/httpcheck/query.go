package httpcheck

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strings"
)

// harmlessName matches the parameters that are meant for a cache, a proxy or a log, and not for the handler.
var harmlessName = regexp.MustCompile(`(?i)^(` +
	`_|[\d.]*|_*(t|ts|time|timestamp|v|r|rnd|rand|random|nonce|cb|dc|bust|.*cache.*)` + // cache busters
	`|auth|.*token|api[-_]?key|sig|signature|x-amz-.*` + // credentials for a proxy
	`|utm_.*|pretty|verbose|` + annotations +
	`)$`)

// annotations are the names of values that describe a request for a log, and do not change it.
const annotations = `trace.*|(req|request|correlation)[-_]?id|source|reason|comment|note|description|owner|holder|by`

var annotationName = regexp.MustCompile(`(?i)^(` + annotations + `)$`)

// LenientQuery checks the query of a route that has always accepted unknown parameters. A known
// parameter must be well formed and have one value. A read may have any others. A write may have only
// those that cannot be meant for it, so a cache buster passes and dry_run=true does not.
func LenientQuery(r *http.Request, known ...string) error {
	if r.URL.RawQuery == "" {
		return nil
	}
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	parsed := r.URL.Query() // it drops malformed pairs
	isSeparator := func(c rune) bool { return c == '&' || c == ';' }
	for pair := range strings.FieldsFuncSeq(r.URL.RawQuery, isSeparator) {
		name, encoded, _ := strings.Cut(pair, "=")
		if decoded, err := url.QueryUnescape(name); err == nil {
			name = decoded
		}
		if !slices.Contains(known, name) {
			if isRead || harmlessName.MatchString(name) {
				continue
			}
			return fmt.Errorf("query %.40q: this request has no such parameter, and was not executed: leave it out", name)
		}
		value, err := url.QueryUnescape(encoded)
		if err != nil || !parsed.Has(name) {
			return fmt.Errorf("query %s is malformed: percent-encode it, and separate parameters with &", name)
		}
		if value != parsed.Get(name) {
			return fmt.Errorf("query %s: use it only once", name)
		}
	}
	return nil
}
