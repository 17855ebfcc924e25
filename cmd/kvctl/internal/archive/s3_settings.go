package archive

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/skshohagmiah/clusterkit/internal/cli"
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
	profile                  profile
	// podRole is the variable that gives a pod or a container its role, if there is one.
	podRole value
	// roles is false if no role of a pod, container or machine may give the credentials.
	roles bool
}

// readSettings takes each setting from the first source that has it, in the order of AWS's tools.
func readSettings(environment func(string) string) (s settings, err error) {
	var ambiguous error
	getenv := func(name string) value {
		r := cli.TrimmedFromEnv(environment, name)
		if r.Err != nil && ambiguous == nil {
			ambiguous = fmt.Errorf("%s: %w", name, r.Err)
		}
		return valueOf(r.Value, name)
	}
	p, err := readProfile(environment, cmp.Or(getenv("AWS_PROFILE"), getenv("AWS_DEFAULT_PROFILE"), value{text: defaultProfile}))
	if err != nil {
		return s, err
	}
	s.endpoint = value{text: "https://s3.amazonaws.com"}
	if !isTrue(cmp.Or(getenv("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS"), p.get("ignore_configured_endpoint_urls"))) {
		named := cmp.Or(getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL"))
		if named.text == "" {
			if named, err = p.endpoint(); err != nil {
				return s, err
			}
		}
		s.endpoint = cmp.Or(named, s.endpoint)
	}
	s.region = cmp.Or(getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION"), p.get("region"))
	s.bundle = cmp.Or(getenv("AWS_CA_BUNDLE"), p.get("ca_bundle"))
	s.profile = p
	s.podRole = cmp.Or(getenv("AWS_WEB_IDENTITY_TOKEN_FILE"), getenv("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), getenv("AWS_CONTAINER_CREDENTIALS_FULL_URI"))
	// This variable turns off only the role of the machine.
	s.roles = s.podRole.text != "" || !isTrue(getenv("AWS_EC2_METADATA_DISABLED"))
	return s, ambiguous
}

func isTrue(v value) bool { return strings.EqualFold(v.text, "true") }
