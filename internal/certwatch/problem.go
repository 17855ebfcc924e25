package certwatch

import (
	"crypto"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Kind classifies a problem. It is the label of a metric.
type Kind string

const (
	// Expiring means that clients will soon refuse the certificate.
	Expiring Kind = "expiring"
	// Invalid means that clients refuse the certificate now, or get none.
	Invalid Kind = "invalid"
	// NotRenewed means that the node shows an earlier certificate, because it cannot use the new one.
	NotRenewed Kind = "not_renewed"
)

// Kinds returns all kinds.
func Kinds() []Kind { return []Kind{Expiring, Invalid, NotRenewed} }

// Problem is something that an operator has to fix.
type Problem struct {
	Kind Kind
	// Warning names the setting, the problem and the fix. It stays the same while the problem does.
	Warning string
}

// subject follows the name of the setting in each warning.
const subject = ": the certificate for clients "

func newProblem(kind Kind, setting, format string, args ...any) Problem {
	return Problem{Kind: kind, Warning: setting + subject + fmt.Sprintf(format, args...)}
}

// Unlogged returns the warnings without those of a [Watcher], which logs its own.
func Unlogged(warnings []string) []string {
	return slices.DeleteFunc(slices.Clone(warnings), func(warning string) bool { return strings.Contains(warning, subject) })
}

// maxNotice is the longest time before its end for which a certificate counts as expiring.
const maxNotice = 30 * 24 * time.Hour

// notice returns how long before its end a certificate counts as expiring. Automatic renewals
// usually happen when a third or half of the lifetime is left, so a quarter means that one has failed.
func notice(cert *x509.Certificate) time.Duration {
	return min(maxNotice, cert.NotAfter.Sub(cert.NotBefore)/4)
}

// dateProblems returns a problem for each certificate of a chain that is not valid at that time,
// or expires soon. The first certificate is the node's own.
func dateProblems(setting string, chain []*x509.Certificate, now time.Time) (problems []Problem) {
	for i, cert := range chain {
		which := fmt.Sprintf("%q", nameOf(chain[0]))
		fix := "renew it"
		if i > 0 {
			which += fmt.Sprintf(" has %q in its chain, which", nameOf(cert))
			fix = "replace the chain"
		}
		switch {
		case now.Before(cert.NotBefore):
			problems = append(problems, newProblem(Invalid, setting, "%s is not valid before %s, so clients reject it: check the clock of this machine, or %s", which, stamp(cert.NotBefore), fix))
		case now.After(cert.NotAfter):
			problems = append(problems, newProblem(Invalid, setting, "%s expired at %s, so clients reject it: %s", which, stamp(cert.NotAfter), fix))
		case cert.NotAfter.Sub(now) < notice(cert):
			problems = append(problems, newProblem(Expiring, setting, "%s expires at %s: %s", which, stamp(cert.NotAfter), fix))
		}
	}
	return problems
}

func nameOf(cert *x509.Certificate) string {
	if len(cert.DNSNames) > 0 {
		return cert.DNSNames[0]
	}
	if len(cert.IPAddresses) > 0 {
		return cert.IPAddresses[0].String()
	}
	return cert.Subject.String()
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// parseChain parses a certificate and its issuers. It returns an error if no handshake can succeed
// with them at any time.
func parseChain(cert *tls.Certificate) ([]*x509.Certificate, error) {
	if len(cert.Certificate) == 0 {
		return nil, errors.New("it is empty")
	}
	chain := make([]*x509.Certificate, len(cert.Certificate))
	for i, der := range cert.Certificate {
		parsed, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, fmt.Errorf("certificate %d of the chain: %w", i+1, err)
		}
		chain[i] = parsed
	}
	signer, ok := cert.PrivateKey.(crypto.Signer)
	if !ok {
		return nil, errors.New("it has no private key")
	}
	public, ok := chain[0].PublicKey.(interface{ Equal(crypto.PublicKey) bool })
	if ok && !public.Equal(signer.Public()) {
		return nil, errors.New("the private key belongs to another certificate")
	}
	return chain, nil
}
