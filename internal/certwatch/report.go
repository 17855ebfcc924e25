package certwatch

import (
	"crypto/tls"
	"crypto/x509"
	"slices"
	"time"
)

// Report is the result of a check. It is immutable.
type Report struct {
	Problems []Problem
	// Expiry is the earliest end of a certificate in any chain, or zero if there is none.
	Expiry time.Time
}

// Has reports whether there is a problem of that kind.
func (r Report) Has(kind Kind) bool {
	return slices.ContainsFunc(r.Problems, func(p Problem) bool { return p.Kind == kind })
}

// Warnings returns the warning of each problem.
func (r Report) Warnings() (warnings []string) {
	for _, p := range r.Problems {
		warnings = append(warnings, p.Warning)
	}
	return warnings
}

// Inspect checks one certificate, which the setting names.
func Inspect(setting string, cert *tls.Certificate) Report {
	var f findings
	f.add("", answer{cert: cert, setting: setting})
	return f.Report
}

// findings are the results of one check.
type findings struct {
	Report
	leaves [][]byte
	// useless are the names that have no certificate of their own.
	useless []string
	// failure is the last error of the callback. Only the log has it, because warnings are public.
	failure error
}

// add judges the answer for one server name.
func (f *findings) add(name string, a answer) {
	if a.err != nil {
		f.failure = a.err
	}
	if a.err != nil || a.cert == nil {
		f.useless = append(f.useless, name)
		return
	}
	if a.renewalErr != nil {
		f.addProblem(newProblem(NotRenewed, a.setting, "cannot be reloaded, so the node still serves the previous one (%v): correct the files before the node restarts", a.renewalErr))
	}
	chain, err := parseChain(a.cert)
	if err != nil {
		f.addProblem(newProblem(Invalid, a.setting, "cannot be used (%v): replace it", err))
		return
	}
	if containsLeaf(f.leaves, chain[0].Raw) {
		f.useless = append(f.useless, name)
		return
	}
	f.addChain(a.setting, chain)
}

func (f *findings) addChain(setting string, chain []*x509.Certificate) {
	f.leaves = append(f.leaves, chain[0].Raw)
	for _, p := range dateProblems(setting, chain, time.Now()) {
		f.addProblem(p)
	}
	for _, cert := range chain {
		if f.Expiry.IsZero() || cert.NotAfter.Before(f.Expiry) {
			f.Expiry = cert.NotAfter
		}
	}
}

func (f *findings) addProblem(p Problem) {
	if !slices.Contains(f.Problems, p) {
		f.Problems = append(f.Problems, p)
	}
}
