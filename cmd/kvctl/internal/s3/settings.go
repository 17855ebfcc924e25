package s3

import (
	"cmp"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/setting"
)

// value is a setting, and where it comes from. It is zero if the setting is not set.
type value struct{ text, source string }

func valueOf(text, source string) value {
	if text == "" {
		return value{}
	}
	return value{text, source}
}

type settings struct {
	endpoint, region, bundle value
	// roles is false if no role of a pod, container or machine may give the credentials.
	roles bool
}

// readSettings takes each setting from the first source that has it, in the order of AWS's tools.
func readSettings(getenv func(string) string) (s settings, err error) {
	env := func(name string) value { return valueOf(setting.FromEnv(getenv, name).Value, name) }
	p, err := readProfile(getenv)
	if err != nil {
		return s, err
	}
	s.endpoint = value{text: "https://s3.amazonaws.com"}
	if !isTrue(cmp.Or(env("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"), p.get("ignore_configured_endpoint_urls"))) {
		named := cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"))
		if named.text == "" {
			if named, err = p.endpoint(); err != nil {
				return s, err
			}
		}
		s.endpoint = cmp.Or(named, s.endpoint)
	}
	s.region = cmp.Or(env("AWS_REGION"), env("AWS_DEFAULT_REGION"), p.get("region"))
	s.bundle = cmp.Or(env("AWS_CA_BUNDLE"), p.get("ca_bundle"))
	// The last variable turns off only the role of the machine.
	s.roles = cmp.Or(env("AWS_WEB_IDENTITY_TOKEN_FILE"), env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), env("AWS_CONTAINER_CREDENTIALS_FULL_URI")) != value{} ||
		!isTrue(env("AWS_EC2_METADATA_DISABLED"))
	return s, nil
}

func isTrue(v value) bool { return strings.EqualFold(v.text, "true") }
