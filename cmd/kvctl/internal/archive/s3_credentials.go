package archive

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// source is the one place from which the credentials come. If it fails, no other source is asked,
// because that one could belong to another account.
type source struct {
	credentials.Provider
	// name describes the source in errors.
	name string
	// optional lets requests go unsigned if the source fails.
	optional bool
	// client sends the requests for credentials.
	client *http.Client
}

// chooseSource returns the first source that the user has configured. It asks none of them.
func chooseSource(getenv func(string) string, s settings) (source, error) {
	if err := s.profile.checkExists(); err != nil {
		return source{}, err
	}
	inEnvironment := keys{
		id:     cmp.Or(getenv("AWS_ACCESS_KEY_ID"), getenv("AWS_ACCESS_KEY")),
		secret: cmp.Or(getenv("AWS_SECRET_ACCESS_KEY"), getenv("AWS_SECRET_KEY")),
		token:  getenv("AWS_SESSION_TOKEN"),
	}
	if inEnvironment.given() {
		return inEnvironment.source("AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	name := fmt.Sprintf("the profile %q", s.profile.name.text)
	if role := s.profile.get("role_arn"); role.text != "" {
		return source{}, fmt.Errorf("%s has %s, and kvctl cannot assume a role: choose another AWS_PROFILE, or set the variables that aws configure export-credentials --format env prints", name, role.source)
	}
	for _, in := range []section{s.profile.credentials, s.profile.config} {
		inProfile := keys{id: in["aws_access_key_id"].text, secret: in["aws_secret_access_key"].text, token: in["aws_session_token"].text}
		if inProfile.given() {
			return inProfile.source("aws_access_key_id and aws_secret_access_key of " + name)
		}
	}
	for _, key := range []string{"credential_process", "sso_session", "sso_start_url", "sso_role_name"} {
		if s.profile.get(key).text != "" {
			return source{Provider: &credentials.FileAWSCredentials{Profile: s.profile.name.text}, name: name}, nil
		}
	}
	switch {
	case s.podRole.text != "":
		return source{Provider: &credentials.IAM{}, name: s.podRole.source}, nil
	case s.roles:
		return source{Provider: &credentials.IAM{}, optional: true}, nil
	default:
		return source{Provider: &credentials.Static{}, optional: true}, nil
	}
}

// RetrieveWithCredContext returns the credentials, or an error that names the source.
func (s source) RetrieveWithCredContext(caller *credentials.CredContext) (credentials.Value, error) {
	own := *caller
	own.Client = s.client
	found, err := s.Provider.RetrieveWithCredContext(&own)
	if err == nil && (found.AccessKeyID == "" || found.SecretAccessKey == "") {
		err = errors.New("it has no keys")
	}
	switch {
	case err == nil:
		return found, nil
	case s.optional:
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	default:
		// Without %w, a missing token file cannot pass for a missing object.
		return credentials.Value{}, fmt.Errorf("no credentials from %s: %s", s.name, err.Error())
	}
}

// keys are static credentials.
type keys struct{ id, secret, token string }

func (k keys) given() bool { return k.id != "" || k.secret != "" }

func (k keys) source(names string) (source, error) {
	if k.id == "" || k.secret == "" {
		return source{}, fmt.Errorf("only one of %s is set: set both, or neither", names)
	}
	value := credentials.Value{AccessKeyID: k.id, SecretAccessKey: k.secret, SessionToken: k.token, SignerType: credentials.SignatureV4}
	return source{Provider: &credentials.Static{Value: value}, name: names}, nil
}
