package main

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/skshohagmiah/clusterkit/internal/kvwire"
	"github.com/skshohagmiah/clusterkit/test/kit/certtest"
	"github.com/skshohagmiah/clusterkit/test/kit/need"
)

const day = certtest.Day

func certificateFiles(t *testing.T) *certificate {
	dir := t.TempDir()
	return &certificate{cert: filepath.Join(dir, "cert.pem"), key: filepath.Join(dir, "key.pem")}
}

// writePair writes one certificate, and the key of the same or another one. The time of the
// certificate file never changes.
func writePair(t *testing.T, files *certificate, cert, keyOf *tls.Certificate) {
	t.Helper()
	key, err := x509.MarshalPKCS8PrivateKey(keyOf.PrivateKey)
	must(t, err)
	must(t, os.WriteFile(files.cert, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cert.Certificate[0]}), 0o600))
	must(t, os.WriteFile(files.key, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: key}), 0o600))
	must(t, os.Chtimes(files.cert, time.Unix(1, 0), time.Unix(1, 0)))
}

func TestBadRenewalKeepsTheWorkingCertificate(t *testing.T) {
	old := certtest.New(t, "old.test", -day, day, nil)
	renewed := certtest.New(t, "new.test", -day, day, nil)
	early := certtest.New(t, "early.test", day, 2*day, nil)
	expired := certtest.New(t, "expired.test", -2*day, -day, nil)
	for name, tc := range map[string]struct {
		renew func(files *certificate)
		want  string
	}{
		"wrong key":     {func(f *certificate) { writePair(t, f, renewed, old) }, "does not match"},
		"only the key":  {func(f *certificate) { writePair(t, f, old, renewed) }, "does not match"},
		"not valid yet": {func(f *certificate) { writePair(t, f, early, early) }, "is valid from"},
		"expired":       {func(f *certificate) { writePair(t, f, expired, expired) }, "is valid from"},
		"no file":       {func(f *certificate) { must(t, os.Remove(f.cert)) }, "no such file"},
		"no key":        {func(f *certificate) { must(t, os.Remove(f.key)) }, "no such file"},
		"empty file":    {func(f *certificate) { must(t, os.Truncate(f.cert, 0)) }, "failed to find any PEM data"},
	} {
		files := certificateFiles(t)
		writePair(t, files, old, old)
		must(t, files.load())
		tc.renew(files)
		if err := files.load(); err == nil || !strings.Contains(err.Error(), tc.want) || !files.loaded.Leaf.Equal(old.Leaf) {
			t.Errorf("%s: got %v and the certificate of %s", name, err, files.loaded.Leaf.Subject)
		}
		writePair(t, files, renewed, renewed)
		if err := files.load(); err != nil || !files.loaded.Leaf.Equal(renewed.Leaf) {
			t.Errorf("%s, corrected: got %v and the certificate of %s", name, err, files.loaded.Leaf.Subject)
		}
	}
}

func TestNodeReportsItsCertificateWithoutAnyClient(t *testing.T) {
	need.Time(t)
	t.Parallel()
	files := certificateFiles(t)
	old := certtest.New(t, "kv.test", -89*day, day, nil)
	writePair(t, files, old, old)
	env := valid(t).with("JOIN_TOKEN", secret, "ANONYMOUS", "false", "TLS_CERT_FILE", files.cert, "TLS_KEY_FILE", files.key)
	var said output
	if code := run(t.Context(), []string{"config"}, env, io.Discard, &said); code != exitOK || !strings.Contains(said.String(), "expires at") {
		t.Errorf("kvnode config: exit code %d: %s", code, &said)
	}
	log, stop := start(t, env)
	defer stop()
	awaitLog(t, log, "expires at", 1)

	renewed := certtest.New(t, "kv.test", -day, 89*day, nil)
	writePair(t, files, renewed, old)
	awaitLog(t, log, "private key does not match", 1)
	for path, want := range map[string]string{
		kvwire.PathPartitionStates: "TLS_CERT_FILE: the certificate for clients cannot be reloaded",
		"/health/detailed":         "expires at",
		"/metrics":                 `clusterkit_certificate_problem{problem="not_renewed"} 1`,
		"/readyz":                  "ready",
	} {
		if got, err := ask(t, env, secret, http.MethodGet, path, ""); err != nil || !strings.Contains(got, want) {
			t.Errorf("%s lacks %q: %v %.2000s", path, want, err, got)
		}
	}

	writePair(t, files, renewed, renewed)
	awaitLog(t, log, "has no problems now", 1)
	trusted := x509.NewCertPool()
	trusted.AddCert(renewed.Leaf)
	dialer := tls.Dialer{Config: &tls.Config{RootCAs: trusted, ServerName: "kv.test"}}
	conn, err := dialer.DialContext(t.Context(), "tcp", env["HTTP_ADDR"])
	must(t, err)
	_ = conn.Close()
	if n := strings.Count(log.String(), "expires at"); n != 1 {
		t.Errorf("the warning was logged %d times:\n%s", n, log)
	}
}
