package httpkit

import (
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/hostport"
)

// This file decides which web pages may send changes to the routes of an application.

// TrustedOrigins are the origins that an application allows, besides that of the route itself.
type TrustedOrigins struct {
	protection *http.CrossOriginProtection
	// allowsAll is set by the entry "*".
	allowsAll bool
	// Hosts has the hosts of the origins.
	Hosts hostport.Names
}

var defaultPorts = map[string]string{"http": ":80", "https": ":443"}

// ParseOrigins reads origins such as https://app.example.com, or "*" for all.
func ParseOrigins(list []string) (*TrustedOrigins, error) {
	t := &TrustedOrigins{protection: http.NewCrossOriginProtection()}
	for _, entry := range list {
		entry = strings.TrimSpace(entry)
		if entry == "*" {
			t.allowsAll = true
			continue
		}
		u, err := url.Parse(strings.ToLower(strings.TrimSuffix(entry, "/")))
		if err != nil || u.Hostname() == "" || strings.Contains(u.Host, "*") || u.String() != u.Scheme+"://"+u.Host {
			return nil, fmt.Errorf(`%.200q is not an origin: give each entry a scheme and one host, without a path, as in "https://app.example.com"`, entry)
		}
		// A browser leaves out the default port.
		if err := t.protection.AddTrustedOrigin(u.Scheme + "://" + strings.TrimSuffix(u.Host, defaultPorts[u.Scheme])); err != nil {
			return nil, err
		}
		t.Hosts = t.Hosts.With(u.Host)
	}
	return t, nil
}

// Check returns an error if a browser has sent a change for a page of another origin.
func (t *TrustedOrigins) Check(r *http.Request) error {
	if t.allowsAll {
		return nil
	}
	if err := t.protection.Check(r); err != nil {
		return fmt.Errorf("%w: to allow that page, add its origin to Options.TrustedOrigins", err)
	}
	return nil
}
