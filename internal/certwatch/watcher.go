// Package certwatch reports problems of the certificate that a node shows to its clients, also
// while no client connects.
package certwatch

import (
	"bytes"
	"context"
	"crypto/tls"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

const (
	checkInterval = 5 * time.Second
	// maxLearned limits the server names that a watcher takes from clients.
	maxLearned = 16
)

// Watcher checks the certificates of a callback. Its methods may be called concurrently.
type Watcher struct {
	get GetCertificate
	log *slog.Logger
	// configured are the server names from the options. Clients that dial an IP address send "".
	configured []string

	mu sync.Mutex
	// learned are the server names for which clients got further certificates.
	learned []string
	// leaves are the certificates of all these names.
	leaves [][]byte
	report Report
}

// New returns a watcher for a node that clients reach at these hosts.
func New(get GetCertificate, hosts []string, log *slog.Logger) *Watcher {
	w := &Watcher{get: get, log: log, configured: []string{""}}
	for _, host := range hosts {
		if net.ParseIP(host) == nil && !strings.HasPrefix(host, "*") {
			w.configured = append(w.configured, host)
		}
	}
	return w
}

// GetCertificate calls the callback for a client. If that returns an unknown certificate, later
// checks include the server name of this client.
func (w *Watcher) GetCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	cert, err := w.get(hello)
	if err == nil && cert != nil && len(cert.Certificate) > 0 {
		w.learn(hello.ServerName, cert.Certificate[0])
	}
	return cert, err
}

func (w *Watcher) learn(name string, leaf []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	knownName := slices.Contains(w.configured, name) || slices.Contains(w.learned, name)
	if knownName || containsLeaf(w.leaves, leaf) || len(w.learned) == maxLearned {
		return
	}
	w.learned = append(w.learned, name)
	w.leaves = append(w.leaves, leaf)
}

func containsLeaf(leaves [][]byte, leaf []byte) bool {
	return slices.ContainsFunc(leaves, func(known []byte) bool { return bytes.Equal(known, leaf) })
}

// Report returns the result of the last check. A nil Watcher has no problems.
func (w *Watcher) Report() Report {
	if w == nil {
		return Report{}
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.report
}

// Run checks the certificates until the context ends. It logs each problem when it appears.
func (w *Watcher) Run(ctx context.Context) {
	for {
		w.check(ctx)
		if sleep.For(ctx, checkInterval) != nil {
			return
		}
	}
}

func (w *Watcher) check(ctx context.Context) {
	w.mu.Lock()
	names := slices.Concat(w.configured, w.learned)
	w.mu.Unlock()
	var f findings
	for _, name := range names {
		a := probe(ctx, w.get, name)
		if ctx.Err() != nil {
			return
		}
		f.add(name, a)
	}
	// A callback may refuse some names, but not all.
	if len(f.leaves) == 0 && len(f.Problems) == 0 {
		f.addProblem(newProblem(Invalid, defaultSetting, "is missing for all known names of this node: see the error in the log, or add the name that clients use to HostNames"))
	}
	w.publish(f)
}

// publish makes the findings the current report, and logs what has changed.
func (w *Watcher) publish(f findings) {
	w.mu.Lock()
	previous := w.report
	w.report = f.Report
	w.leaves = f.leaves
	if len(f.leaves) > 0 { // otherwise the callback is down, and the names are needed to see it recover
		w.learned = slices.DeleteFunc(w.learned, func(name string) bool { return slices.Contains(f.useless, name) })
	}
	w.mu.Unlock()

	for _, p := range f.Problems {
		switch {
		case slices.Contains(previous.Problems, p):
		case p.Kind != Invalid:
			w.log.Warn(p.Warning)
		case len(f.leaves) == 0 && f.failure != nil:
			w.log.Error(p.Warning, "error", f.failure)
		default:
			w.log.Error(p.Warning)
		}
	}
	if len(f.Problems) == 0 && len(previous.Problems) > 0 {
		w.log.Info("the certificate for clients has no problems now", "expires", f.Expiry)
	}
}
