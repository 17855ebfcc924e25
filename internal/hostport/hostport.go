// Package hostport turns addresses as people paste them into host:port, or into the endpoints of a
// client. It leaves what it does not understand for the caller to refuse.
package hostport

import (
	"regexp"
	"strings"
)

var (
	ownURL     = regexp.MustCompile(`(?i)^(?:(?:http|tcp|redis)://)?([^/@]*[^/@:])/*$`)
	peerURL    = regexp.MustCompile(`(?i)^(?:(?:https?|tcp)://)?([^/@]*[^/@:])/*$`)
	spacedPort = regexp.MustCompile(`([\w\]]) *: *(\d)`)
	listItem   = regexp.MustCompile(`[^,;\s\pZ]+`)
	bracketed  = regexp.MustCompile(`^\[(.+)\]$`)
)

// Listen removes blanks, a scheme and a trailing slash from a listen address. https:// stays,
// because dropping it would serve plain text to an operator who expects TLS.
func Listen(addr string) string {
	return ownURL.ReplaceAllString(strings.TrimSpace(addr), "$1")
}

// Host removes blanks, a scheme, a trailing slash and the brackets of IPv6 from a host.
func Host(host string) string {
	return bracketed.ReplaceAllString(peerURL.ReplaceAllString(strings.TrimSpace(host), "$1"), "$1")
}

// List returns the HTTP addresses in a list, without schemes and trailing slashes. Commas,
// semicolons and white space separate them.
func List(list string) []string {
	addrs := listItem.FindAllString(spacedPort.ReplaceAllString(list, "$1:$2"), -1)
	for i, addr := range addrs {
		addrs[i] = peerURL.ReplaceAllString(addr, "$1")
	}
	return addrs
}
