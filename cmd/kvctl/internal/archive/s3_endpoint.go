package archive

import (
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// parseEndpoint returns the URL of a service. Its path has no slash at the end.
func parseEndpoint(endpoint value) (*url.URL, error) {
	u, err := url.Parse(endpoint.text)
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%s is %q: use a URL, like https://s3.example.org", endpoint.source, endpoint.text)
	}
	if u.User != nil || u.RawQuery != "" {
		return nil, fmt.Errorf("%s has a user or a query: use a URL like https://s3.example.org/path, and put the credentials into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY", endpoint.source)
	}
	u.Path = strings.TrimRight(u.Path, "/")
	return u, nil
}

// pathTransport puts the path of the endpoint before the path of each request, which minio-go
// cannot do. The signature covers the whole path, so it signs the request again.
type pathTransport struct {
	path        string
	credentials *credentials.Credentials
	next        http.RoundTripper
}

// signedRegion finds the region in the header Authorization.
var signedRegion = regexp.MustCompile(`/\d{8}/([^/]*)/s3/aws4_request`)

func (t pathTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Path = t.path + r.URL.Path
	r.URL.RawPath = s3utils.EncodePath(r.URL.Path)
	region := signedRegion.FindStringSubmatch(r.Header.Get("Authorization"))
	if region == nil {
		return t.next.RoundTrip(r)
	}
	keys, err := t.credentials.GetWithContext(&credentials.CredContext{Context: r.Context()})
	if err != nil {
		return nil, err
	}
	return t.next.RoundTrip(signer.SignV4(*r, keys.AccessKeyID, keys.SecretAccessKey, keys.SessionToken, region[1]))
}
