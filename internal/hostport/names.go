package hostport

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// MaxNames is the maximum length of a list for [ParseNames]. Each TLS handshake sends all names.
	MaxNames = 100
	// maxName is the limit of DNS.
	maxName = 253
)

var (
	anyURL  = regexp.MustCompile(`(?i)^[a-z]+://([^/?#]*)`)
	dnsName = regexp.MustCompile(`^([a-z0-9_-]{1,63}\.)*[a-z0-9_-]{1,63}$`)
	// numeric matches what resolvers take for an IPv4 address.
	numeric = regexp.MustCompile(`(^|\.)\d+$`)
)

// Names are host names, IP addresses and wildcards like *.example.com, in the form of [Canonical].
type Names []string

// ParseNames reads a list that commas, semicolons or white space separate. It keeps the order, and
// drops schemes, ports, the paths of URLs and duplicates.
func ParseNames(list string) (Names, error) {
	items := listItem.FindAllString(list, 4*MaxNames+1)
	var names Names
	for _, item := range items {
		name, _, err := Split(item)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	if len(names) > MaxNames || len(items) > 4*MaxNames {
		return nil, fmt.Errorf("there are more than %d names: use a wildcard like *.example.com", MaxNames)
	}
	return names, nil
}

// Split returns the canonical host and the port of a name, an address or a URL. The port may be
// empty, and the host may be a wildcard.
func Split(addr string) (host, port string, err error) {
	if strings.Contains(addr, "@") { // the error must not show a password
		return "", "", errors.New("an address contains @: leave out the user and the password")
	}
	host = strings.TrimRight(strings.TrimSpace(addr), "/")
	if url := anyURL.FindStringSubmatch(host); url != nil {
		host = url[1]
	}
	if h, p, err := net.SplitHostPort(host); err == nil {
		number, err := strconv.ParseUint(p, 10, 16)
		if err != nil || number == 0 {
			return "", "", fmt.Errorf("%.300q has no usable port: use a number from 1 to 65535 after the colon, or only the host", addr)
		}
		host, port = h, strconv.FormatUint(number, 10)
	}
	host = Canonical(host)
	if problem := checkName(host); problem != "" {
		return "", "", fmt.Errorf("%.300q %s", addr, problem)
	}
	return host, port, nil
}

// checkName says why no client can use a canonical host, and what to use. It returns "" for a good one.
func checkName(host string) string {
	domain, wildcard := strings.CutPrefix(host, "*.")
	switch ip := net.ParseIP(host); {
	case ip.IsUnspecified():
		return "is an address to listen on: use the one to which clients connect"
	case ip != nil:
		return ""
	case strings.Contains(host, "/"):
		return "is a range or has a path: list each host name or IP address"
	case strings.Contains(domain, "*"), strings.HasPrefix(host, "."), wildcard && !strings.Contains(domain, "."):
		return "is not a wildcard that clients accept: use *. before two labels or more, like *.example.com"
	case strings.ContainsFunc(host, func(r rune) bool { return r > '~' }):
		return "is not ASCII: write an international name in its form with xn--"
	case len(host) > maxName, !dnsName.MatchString(domain), numeric.MatchString(domain):
		return "is neither a host name nor an IP address: use one like kv.example.com, 10.0.0.1 or fd00::1"
	default:
		return ""
	}
}

// Canonical returns the one spelling of a host, with or without a port, in which certificates name
// it: in lower case, and without the port, brackets, a trailing dot or the zone of IPv6.
func Canonical(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		addr = host
	}
	host := strings.TrimSuffix(addr, ".")
	if len(host) > 1 && host[0] == '[' && host[len(host)-1] == ']' {
		host = host[1 : len(host)-1]
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Unmap().WithZone("").String()
	}
	return strings.ToLower(host)
}

// With returns the names and the hosts of more addresses. It skips hosts that no client can use,
// such as 0.0.0.0.
func (n Names) With(addrs ...string) Names {
	n = slices.Clone(n)
	for _, addr := range addrs {
		if host := Canonical(addr); checkName(host) == "" && !slices.Contains(n, host) {
			n = append(n, host)
		}
	}
	return n
}

// Match reports whether the host of an address is among the names. As in a certificate, a wildcard
// stands for exactly one label.
func (n Names) Match(addr string) bool {
	host := Canonical(addr)
	label, domain, _ := strings.Cut(host, ".")
	return slices.Contains(n, host) || label != "" && slices.Contains(n, "*."+domain)
}

// First returns the first name that is not a wildcard, or "".
func (n Names) First() string {
	for _, name := range n {
		if !strings.HasPrefix(name, "*") {
			return name
		}
	}
	return ""
}

// String returns the list in a form that [ParseNames] reads.
func (n Names) String() string { return strings.Join(n, ",") }
