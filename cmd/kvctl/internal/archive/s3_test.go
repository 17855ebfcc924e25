package archive

import (
	"crypto/x509"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const config = `[default]
region = file-region
endpoint_url = http://127.0.0.1:1

[profile lab]
region = lab-region # a comment
services = lab
endpoint_url = http://127.0.0.1:2

[services lab]
s3 =
  endpoint_url = http://127.0.0.1:3
`

// environment has the pairs NAME=VALUE, and a home directory with the configuration.
func environment(t *testing.T, config, pairs string) func(string) string {
	env := map[string]string{"HOME": t.TempDir()}
	dir := filepath.Join(env["HOME"], ".aws")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "config"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	for pair := range strings.FieldsSeq(pairs) {
		name, value, _ := strings.Cut(pair, "=")
		env[name] = strings.ReplaceAll(value, "~", env["HOME"])
	}
	return func(name string) string { return env[name] }
}

func TestAmbiguousVariablesAreRejected(t *testing.T) {
	for _, name := range []string{"AWS_REGION", "AWS_PROFILE", "AWS_ENDPOINT_URL", "AWS_CA_BUNDLE"} {
		if _, err := readSettings(environment(t, config, name+`="a"`)); err == nil || !strings.Contains(err.Error(), name+": the variable is ambiguous") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSettingsHaveTheOrderOfTheToolsOfAWS(t *testing.T) {
	for _, saved := range []string{config, "\ufeff" + strings.ReplaceAll(config, "\n", "\r\n")} {
		for env, want := range map[string]string{
			"":                         "http://127.0.0.1:1 file-region",
			"AWS_PROFILE=lab":          "http://127.0.0.1:3 lab-region",
			"AWS_PROFILE=other":        "https://s3.amazonaws.com ",
			"AWS_CONFIG_FILE=~/absent": "https://s3.amazonaws.com ",
			"HOME=/dev/null":           "https://s3.amazonaws.com ",
			"AWS_CONFIG_FILE=~":        "https://s3.amazonaws.com ",
			"HOME=":                    "https://s3.amazonaws.com ",
			"AWS_DEFAULT_REGION=b":     "http://127.0.0.1:1 b",
			"AWS_REGION=a AWS_DEFAULT_REGION=b AWS_ENDPOINT_URL=all AWS_PROFILE=lab": "all a",
			"AWS_ENDPOINT_URL=all AWS_ENDPOINT_URL_S3=s3":                            "s3 file-region",
			"AWS_ENDPOINT_URL_S3=s3 AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=true":        "https://s3.amazonaws.com file-region",
		} {
			s, err := readSettings(environment(t, saved, env))
			if got := s.endpoint.text + " " + s.region.text; err != nil || got != want {
				t.Errorf("%s: %q, %v, want %q", env, got, err, want)
			}
		}
	}
}

// An endpoint that is overlooked sends the backup to AWS.
func TestEndpointIsFoundHoweverTheProfileIsTyped(t *testing.T) {
	for _, text := range []string{
		"[ profile  lab ] # a comment\nendpoint_url=http://x:1",
		"[profile\t\"lab\"]\nENDPOINT_URL: http://x:1",
		"[lab]\nendpoint_url http://x:1",
		"[lab]\nendpoint_url = other\n[profile lab]\nendpoint_url = 'http://x:1'\t; a comment",
		"[profile lab]\n  output =\n  endpoint_url = http://x:1",
		"[profile lab]\nca_bundle = C:\\certs\\\nendpoint_url = http://x:1",
		"[profile lab]\ns3 =\n  endpoint_url = http://x:1\nsts =\n  endpoint_url = other",
		"[profile lab]\nservices = a\n[services  a]\ns3 = # a comment\n\n\tendpoint_url = \"http://x:1\" # another",
	} {
		if s, err := readSettings(environment(t, text, "AWS_PROFILE=lab")); err != nil || s.endpoint.text != "http://x:1" {
			t.Errorf("%q: %q, %v", text, s.endpoint.text, err)
		}
	}
	for env, want := range map[string]string{
		"AWS_PROFILE=lab.eu": "https://s3.amazonaws.com",
		"AWS_PROFILE=keys AWS_CONFIG_FILE=~/absent AWS_SHARED_CREDENTIALS_FILE=~/.aws/config": "http://x:2",
	} {
		const text = "[profile lab]\nendpoint_url = http://x:1\n[profile lab.eu]\n[keys]\nendpoint_url = http://x:2"
		if s, err := readSettings(environment(t, text, env)); err != nil || s.endpoint.text != want {
			t.Errorf("%s: %q, %v", env, s.endpoint.text, err)
		}
	}
}

func TestOnlyTheRoleOfTheMachineCanBeTurnedOff(t *testing.T) {
	for env, want := range map[string]bool{
		"":                               true,
		"AWS_EC2_METADATA_DISABLED=true": false,
		"AWS_EC2_METADATA_DISABLED=true AWS_WEB_IDENTITY_TOKEN_FILE=token": true,
	} {
		if s, err := readSettings(environment(t, "", env)); err != nil || s.roles != want {
			t.Errorf("%s: roles are %v, %v", env, s.roles, err)
		}
	}
}

func TestErrorsNameTheSetting(t *testing.T) {
	for _, tc := range []struct{ config, env, want string }{
		{"", "AWS_ENDPOINT_URL_S3=127.0.0.1:1", "AWS_ENDPOINT_URL_S3 is"},
		{"", "AWS_ENDPOINT_URL=htps://127.0.0.1:1", "AWS_ENDPOINT_URL is"},
		{"[default]\nendpoint_url = 127.0.0.1", "", "endpoint_url in"},
		{"[default]\nservices = typo\n[services lab]", "", "[services typo]"},
		{"[default", "", "AWS_CONFIG_FILE"},
		{"", "AWS_ENDPOINT_URL=https://127.0.0.1:1 AWS_CA_BUNDLE=~/absent", "AWS_CA_BUNDLE"},
		{"", "AWS_ENDPOINT_URL=https://127.0.0.1:1 AWS_CA_BUNDLE=~/.aws/config", "PEM"},
	} {
		if _, err := NewS3Client(environment(t, tc.config, tc.env), nil); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

// A process reads the root certificates once, so the test starts itself without them.
func TestPublicAuthoritiesAreKnownWithoutAnyFile(t *testing.T) {
	if _, bare := os.LookupEnv("WITHOUT_ROOTS"); !bare {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		cmd.Env = []string{"WITHOUT_ROOTS=1", "SSL_CERT_FILE=" + os.DevNull, "SSL_CERT_DIR=" + t.TempDir()}
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		return
	}
	if roots, err := x509.SystemCertPool(); err != nil || roots.Equal(x509.NewCertPool()) {
		t.Fatalf("there are no root certificates: %v", err)
	}
}
