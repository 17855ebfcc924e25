package s3

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strings"

	"gopkg.in/ini.v1"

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
		s.endpoint = cmp.Or(env("AWS_ENDPOINT_URL_S3"), env("AWS_ENDPOINT_URL"), p.serviceEndpoint(), p.get("endpoint_url"), s.endpoint)
	}
	s.region = cmp.Or(env("AWS_REGION"), env("AWS_DEFAULT_REGION"), p.get("region"))
	s.bundle = cmp.Or(env("AWS_CA_BUNDLE"), p.get("ca_bundle"))
	// The last variable turns off only the role of the machine.
	s.roles = cmp.Or(env("AWS_WEB_IDENTITY_TOKEN_FILE"), env("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"), env("AWS_CONTAINER_CREDENTIALS_FULL_URI")) != value{} ||
		!isTrue(env("AWS_EC2_METADATA_DISABLED"))
	return s, nil
}

func isTrue(v value) bool { return strings.EqualFold(v.text, "true") }

// profile is a section of AWS's configuration file.
type profile struct {
	path    string
	file    *ini.File
	section *ini.Section
}

// readProfile returns an empty profile if the file or the section does not exist.
func readProfile(getenv func(string) string) (p profile, err error) {
	p.path = getenv("AWS_CONFIG_FILE")
	if home := cmp.Or(getenv("HOME"), getenv("USERPROFILE")); p.path == "" && home != "" {
		p.path = filepath.Join(home, ".aws", "config")
	}
	text, err := setting.ReadFile(p.path)
	if err == nil || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		p.file, err = ini.LoadSources(ini.LoadOptions{AllowNestedValues: true, SpaceBeforeInlineComment: true, SkipUnrecognizableLines: true}, []byte(text))
	}
	if err != nil {
		return p, fmt.Errorf("%s: %w: correct the file, or name another one in AWS_CONFIG_FILE", p.path, err)
	}
	name := cmp.Or(getenv("AWS_PROFILE"), "default")
	if name != "default" || p.file.HasSection("profile default") {
		name = "profile " + name
	}
	p.section = p.file.Section(name)
	return p, nil
}

func (p profile) get(key string) value {
	return valueOf(p.section.Key(key).String(), key+" in "+p.path)
}

// serviceEndpoint returns the endpoint for S3 in the section that the key "services" names.
func (p profile) serviceEndpoint() value {
	for _, line := range p.file.Section("services " + p.get("services").text).Key("s3").NestedValues() {
		if key, url, _ := strings.Cut(line, "="); strings.TrimSpace(key) == "endpoint_url" {
			return valueOf(strings.TrimSpace(url), "endpoint_url of s3 in "+p.path)
		}
	}
	return value{}
}
