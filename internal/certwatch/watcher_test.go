package certwatch

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/skshohagmiah/clusterkit/test/kit/certtest"
)

const day = certtest.Day

var quiet = slog.New(slog.DiscardHandler)

// wantProblem checks that the report has exactly one problem, or none if kind is empty.
func wantProblem(t *testing.T, r Report, kind Kind, text string) {
	t.Helper()
	if kind == "" && len(r.Problems) == 0 {
		return
	}
	if len(r.Problems) != 1 || !r.Has(kind) || !strings.Contains(r.Warnings()[0], text) {
		t.Errorf("got %q, want %q with %q", r.Problems, kind, text)
	}
	if left := Unlogged(append(r.Warnings(), "another warning")); len(left) != 1 {
		t.Errorf("these would be logged by others: %q", left)
	}
}

func TestProblemsOfACertificate(t *testing.T) {
	dated := func(from, until time.Duration) *tls.Certificate { return certtest.New(t, "kv.test", from, until, nil) }
	issued := func(until time.Duration) *tls.Certificate {
		return certtest.New(t, "kv.test", -day, 89*day, certtest.New(t, "issuer.test", -1000*day, until, nil))
	}
	wrongKey := dated(-day, 89*day)
	wrongKey.PrivateKey = dated(-day, 89*day).PrivateKey
	brokenChain := dated(-day, 89*day)
	brokenChain.Certificate = append(brokenChain.Certificate, []byte("cut off"))
	for name, tc := range map[string]struct {
		cert *tls.Certificate
		kind Kind
		text string
	}{
		"31 days of a year left":  {cert: dated(-334*day, 31*day)},
		"29 days of a year left":  {dated(-336*day, 29*day), Expiring, `"kv.test" expires at`},
		"29 of 90 days left":      {cert: dated(-61*day, 29*day)},
		"22 of 90 days left":      {dated(-68*day, 22*day), Expiring, "expires at"},
		"8 of 24 hours left":      {cert: dated(-16*time.Hour, 8*time.Hour)},
		"5 of 24 hours left":      {dated(-19*time.Hour, 5*time.Hour), Expiring, "expires at"},
		"longer than a Duration":  {cert: dated(-200*365*day, 200*365*day)},
		"expired":                 {dated(-day, -time.Minute), Invalid, "expired at"},
		"not valid yet":           {dated(time.Hour, day), Invalid, "is not valid before"},
		"valid issuer":            {cert: issued(100 * day)},
		"expiring issuer":         {issued(10 * day), Expiring, `has "issuer.test" in its chain, which expires`},
		"expired issuer":          {issued(-day), Invalid, "replace the chain"},
		"wrong key":               {wrongKey, Invalid, "belongs to another certificate"},
		"broken chain":            {brokenChain, Invalid, "certificate 2 of the chain"},
		"no certificate in there": {new(tls.Certificate), Invalid, "it is empty"},
	} {
		t.Run(name, func(t *testing.T) { wantProblem(t, Inspect("SETTING", tc.cert), tc.kind, tc.text) })
	}
}

func TestCallbackGetsTheHelloOfARealClient(t *testing.T) {
	cert := certtest.New(t, "kv.test", -day, 89*day, nil)
	w := New(func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if hello.ServerName == "" || hello.Conn.RemoteAddr() == nil {
			return nil, errors.New("no server name")
		}
		return cert, errors.Join(hello.Context().Err(), hello.SupportsCertificate(cert))
	}, []string{"*.kv.test", "192.0.2.1", "kv.test"}, quiet)
	w.check(t.Context())
	wantProblem(t, w.Report(), "", "")
	if got := w.Report().Expiry; !got.Equal(cert.Leaf.NotAfter) {
		t.Errorf("the expiry is %v, want %v", got, cert.Leaf.NotAfter)
	}
}

func TestFailureOfTheCallbackIsLoggedOnceAndStaysOutOfTheWarning(t *testing.T) {
	for name, get := range map[string]GetCertificate{
		"error": func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return nil, errors.New("a secret path") },
		"panic": func(*tls.ClientHelloInfo) (*tls.Certificate, error) { panic("a secret path") },
	} {
		var log strings.Builder
		w := New(get, nil, slog.New(slog.NewTextHandler(&log, nil)))
		w.check(t.Context())
		w.check(t.Context())
		wantProblem(t, w.Report(), Invalid, "is missing")
		if strings.Count(log.String(), "a secret path") != 1 || strings.Contains(fmt.Sprint(w.Report()), "secret") {
			t.Errorf("%s: the report is %v, and the log:\n%s", name, w.Report(), &log)
		}
	}
}

func TestCertificatesThatOnlyClientsAskForAreWatchedUntilTheyAreRetired(t *testing.T) {
	certs := map[string]*tls.Certificate{
		"":           certtest.New(t, "kv.test", -day, 89*day, nil),
		"other.test": certtest.New(t, "other.test", -89*day, day, nil),
	}
	w := New(func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		if cert, ok := certs[hello.ServerName]; ok {
			return cert, nil
		}
		return certs[""], nil
	}, nil, quiet)
	w.check(t.Context())
	for i := range 10 * maxLearned {
		_, _ = w.GetCertificate(&tls.ClientHelloInfo{ServerName: fmt.Sprint("scanner-", i)})
	}
	_, _ = w.GetCertificate(&tls.ClientHelloInfo{ServerName: "other.test"})
	w.check(t.Context())
	wantProblem(t, w.Report(), Expiring, "other.test")

	delete(certs, "other.test")
	w.check(t.Context())
	wantProblem(t, w.Report(), "", "")
	if len(w.learned) != 0 {
		t.Errorf("the watcher still asks for %q", w.learned)
	}
}

func TestCallbackThatHangsDoesNotPreventAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := New(func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			<-t.Context().Done()
			return nil, t.Context().Err()
		}, nil, quiet)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		w.Run(ctx)
		wantProblem(t, w.Report(), "", "")
	})
}
