package main

import (
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
)

const (
	fakeBucket = "backups"
	fakeKeyID  = "test"
	fakeSecret = "secret"
)

// fakeS3 is a bucket on loopback that checks signatures.
type fakeS3 struct {
	t       *testing.T
	url     string
	objects *s3mem.Backend
	// store serves a request without any check.
	store http.Handler

	mu sync.Mutex
	// rule serves the requests with a valid signature.
	rule http.HandlerFunc
}

// newFakeS3 also sets the environment. kvctl then has static credentials, and asks for no role.
func newFakeS3(t *testing.T) *fakeS3 {
	s := &fakeS3{t: t, objects: s3mem.New()}
	if err := s.objects.CreateBucket(fakeBucket); err != nil {
		t.Fatal(err)
	}
	s.store = gofakes3.New(s.objects).Server()
	s.rule = s.store.ServeHTTP
	server := newServer(t, s)
	server.Start()
	s.url = server.URL
	for name := range strings.FieldsSeq(`AWS_PROFILE AWS_DEFAULT_PROFILE AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE
		AWS_SESSION_TOKEN AWS_ACCESS_KEY AWS_SECRET_KEY AWS_IGNORE_CONFIGURED_ENDPOINT_URLS AWS_WEB_IDENTITY_TOKEN_FILE
		AWS_CONTAINER_CREDENTIALS_RELATIVE_URI AWS_CONTAINER_CREDENTIALS_FULL_URI`) {
		t.Setenv(name, "")
	}
	t.Setenv("HOME", t.TempDir())
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	t.Setenv("AWS_ENDPOINT_URL_S3", s.url)
	t.Setenv("AWS_ACCESS_KEY_ID", fakeKeyID)
	t.Setenv("AWS_SECRET_ACCESS_KEY", fakeSecret)
	return s
}

func (s *fakeS3) setRule(rule http.HandlerFunc) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rule = rule
}

func (s *fakeS3) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !hasValidSignature(r) {
		refuseAsS3(w, http.StatusForbidden, "SignatureDoesNotMatch")
		return
	}
	s.mu.Lock()
	rule := s.rule
	s.mu.Unlock()
	rule(w, r)
}

// content returns an object, or "" if there is none.
func (s *fakeS3) content(key string) string {
	object, err := s.objects.GetObject(fakeBucket, key, nil)
	if err != nil {
		return ""
	}
	defer object.Contents.Close()
	content, err := io.ReadAll(object.Contents)
	if err != nil {
		s.t.Error(err)
	}
	return string(content)
}

// has reports whether the object of a request exists.
func (s *fakeS3) has(r *http.Request) bool {
	_, err := s.objects.HeadObject(fakeBucket, strings.TrimPrefix(r.URL.Path, "/"+fakeBucket+"/"))
	return err == nil
}

func refuseAsS3(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
}

var authorization = regexp.MustCompile(`Credential=` + fakeKeyID + `/([^,]+), ?SignedHeaders=([^,]+), ?Signature=(\w+)`)

// hasValidSignature checks the Signature Version 4 of a request.
func hasValidSignature(r *http.Request) bool {
	match := authorization.FindStringSubmatch(r.Header.Get("Authorization"))
	if match == nil {
		return false
	}
	scope, headers, signature := match[1], match[2], match[3]
	canonical := []string{r.Method, r.URL.EscapedPath(), r.URL.Query().Encode()}
	for name := range strings.SplitSeq(headers, ";") {
		value := r.Header.Get(name)
		if name == "host" {
			value = r.Host
		}
		canonical = append(canonical, name+":"+value)
	}
	canonical = append(canonical, "", headers, r.Header.Get("X-Amz-Content-Sha256"))
	signed := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", r.Header.Get("X-Amz-Date"), scope, sha256.Sum256([]byte(strings.Join(canonical, "\n"))))
	key := []byte("AWS4" + fakeSecret)
	for _, part := range append(strings.Split(scope, "/"), signed) {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	return fmt.Sprintf("%x", key) == signature
}
