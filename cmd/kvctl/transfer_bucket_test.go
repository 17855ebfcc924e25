package main

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/johannesboyne/gofakes3"

	"github.com/skshohagmiah/clusterkit/cmd/kvctl/internal/session"
	"github.com/skshohagmiah/clusterkit/internal/kvwire"
)

const (
	bucketPlace    = "s3://" + fakeBucket + "/monday"
	bucketManifest = "monday/manifest.json"
)

// bucketUser runs kvctl with the AWS variables of the process, against a cluster that has one key
// in each of its three partitions.
type bucketUser struct {
	t       *testing.T
	cluster string
}

func newBucketUser(t *testing.T) bucketUser {
	return bucketUser{t, containersBut(t, map[string]http.HandlerFunc{kvwire.PathScan: valueInEachPartition(20_000)})}
}

// expect demands the exit code, and a text in the output. It returns the output.
func (u bucketUser) expect(code int, text, command string) string {
	u.t.Helper()
	getenv := func(name string) string {
		if name == "HOME" || strings.HasPrefix(name, "AWS_") {
			return os.Getenv(name) //nolint:forbidigo // minio-go reads the same variables from the process
		}
		return ""
	}
	got := kvctlRunWith(u.t, getenv, "", append(strings.Fields(command), bucketPlace, "--endpoints", u.cluster)...)
	output := got.stdout + got.stderr
	if got.code != code || !strings.Contains(output, text) {
		u.t.Errorf("%s: %+v, want exit code %d and %q", command, got, code, text)
	}
	return output
}

func (u bucketUser) backUpAndVerify() {
	u.t.Helper()
	u.expect(session.ExitOK, "3 of 3 partitions", "backup")
	u.expect(session.ExitOK, "It has 3 keys", "backup verify")
}

func isDownload(r *http.Request) bool {
	return (r.Method == http.MethodGet || r.Method == http.MethodHead) && !r.URL.Query().Has("location")
}

func TestBucketWithObjectLockGetsChecksums(t *testing.T) {
	s3 := newFakeS3(t)
	s3.setRule(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPut && r.Header.Get("Content-Md5") == "" {
			refuseAsS3(w, http.StatusBadRequest, "InvalidRequest")
			return
		}
		s3.store.ServeHTTP(w, r)
	})
	newBucketUser(t).backUpAndVerify()
}

func TestBucketNeedsNoRightToListOrDelete(t *testing.T) {
	for _, conditions := range []string{"ignored", "refused"} {
		t.Run("conditions are "+conditions, func(t *testing.T) {
			s3 := newFakeS3(t)
			s3.setRule(func(w http.ResponseWriter, r *http.Request) {
				switch {
				case r.Method == http.MethodDelete, r.URL.Query().Has("location"), isDownload(r) && !s3.has(r):
					refuseAsS3(w, http.StatusForbidden, "AccessDenied")
				case conditions == "refused" && r.Header.Get("If-None-Match") != "":
					refuseAsS3(w, http.StatusNotImplemented, "NotImplemented")
				default:
					s3.store.ServeHTTP(w, r)
				}
			})
			user := newBucketUser(t)
			user.expect(session.ExitError, "s3:ListBucket", "backup verify")
			user.backUpAndVerify()
			user.expect(session.ExitError, "has a complete backup", "backup")
		})
	}
}

func TestBackupThatCannotBeReadIsNotReplaced(t *testing.T) {
	s3 := newFakeS3(t)
	user := newBucketUser(t)
	user.backUpAndVerify()
	finished := s3.content(bucketManifest)
	for name, rule := range map[string]http.HandlerFunc{
		"no object is readable, and conditions are ignored": func(w http.ResponseWriter, r *http.Request) {
			if isDownload(r) {
				refuseAsS3(w, http.StatusForbidden, "AccessDenied")
				return
			}
			s3.store.ServeHTTP(w, r)
		},
		"only new objects are readable": func(w http.ResponseWriter, r *http.Request) {
			switch {
			case isDownload(r) && strings.HasSuffix(r.URL.Path, bucketManifest):
				refuseAsS3(w, http.StatusForbidden, "AccessDenied")
			case r.Header.Get("If-None-Match") == "*" && s3.has(r):
				refuseAsS3(w, http.StatusPreconditionFailed, "PreconditionFailed")
			default:
				s3.store.ServeHTTP(w, r)
			}
		},
	} {
		s3.setRule(rule)
		user.expect(session.ExitError, "s3:GetObject", "backup")
		if s3.content(bucketManifest) != finished {
			t.Fatalf("%s: the manifest was replaced", name)
		}
	}
}

// breakDownloads ends a download in the middle of its body if breaks returns true.
func (s *fakeS3) breakDownloads(breaks func(*http.Request) bool) {
	s.setRule(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet || !isDownload(r) || !breaks(r) {
			s.store.ServeHTTP(w, r)
			return
		}
		whole := httptest.NewRecorder()
		s.store.ServeHTTP(whole, r)
		maps.Copy(w.Header(), whole.Header())
		w.WriteHeader(whole.Code)
		w.Write(whole.Body.Next(whole.Body.Len() / 2))
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	})
}

func TestBrokenDownloadIsResumed(t *testing.T) {
	s3 := newFakeS3(t)
	user := newBucketUser(t)
	user.backUpAndVerify()
	s3.breakDownloads(func(r *http.Request) bool { return r.Header.Get("Range") == "" })
	user.expect(session.ExitOK, "It has 3 keys", "backup verify")

	var broken sync.Map
	s3.breakDownloads(func(r *http.Request) bool {
		r.Header.Del("Range") // as a service without ranges
		_, seen := broken.LoadOrStore(r.URL.Path, true)
		return !seen
	})
	user.expect(session.ExitOK, "It has 3 keys", "backup verify")
}

func TestUnreadableBackupIsNotCalledDamaged(t *testing.T) {
	s3 := newFakeS3(t)
	user := newBucketUser(t)
	user.backUpAndVerify()
	for _, file := range []string{"manifest.json", "partition-1"} {
		s3.breakDownloads(func(r *http.Request) bool {
			if r.Header.Get("Range") != "" {
				r.URL.Path += ".gone"
				return false
			}
			return strings.Contains(r.URL.Path, file)
		})
		if output := user.expect(session.ExitError, "cannot read "+file, "backup verify"); strings.Contains(output, "corrupted") {
			t.Errorf("%s: %s", file, output)
		}
	}
}

func TestEndpointKeepsItsPath(t *testing.T) {
	for _, path := range []string{"/storage/v1/s3", "/storage/v1/s3/"} {
		s3 := newFakeS3(t)
		s3.setRule(http.StripPrefix("/storage/v1/s3", s3.store).ServeHTTP)
		t.Setenv("AWS_ENDPOINT_URL_S3", s3.url+path)
		user := newBucketUser(t)
		user.expect(session.ExitError, "ignored the path", "backup verify")
		user.backUpAndVerify()
	}
}

func TestCredentialsComeFromTheSourceThatTheUserChose(t *testing.T) {
	const config = `[default]
aws_access_key_id = other
aws_secret_access_key = other
[profile lab]
aws_access_key_id = ` + fakeKeyID + `
aws_secret_access_key = ` + fakeSecret + `
[profile half]
aws_access_key_id = test
[profile role]
role_arn = arn:aws:iam::1:role/backup
source_profile = lab
[profile process]
credential_process = false now
`
	for _, tc := range []struct {
		env  string
		code int
		want string
	}{
		{"AWS_PROFILE=lab", session.ExitOK, "3 of 3"},
		{"AWS_DEFAULT_PROFILE=lab", session.ExitOK, "3 of 3"},
		{"AWS_PROFILE=lbb", session.ExitUsage, `AWS_PROFILE is "lbb"`},
		{"AWS_PROFILE=lbb AWS_ACCESS_KEY_ID=test AWS_SECRET_ACCESS_KEY=secret", session.ExitUsage, `AWS_PROFILE is "lbb"`},
		{"AWS_PROFILE=lab AWS_ACCESS_KEY_ID=test", session.ExitUsage, "AWS_SECRET_ACCESS_KEY"},
		{"AWS_PROFILE=half", session.ExitUsage, "aws_secret_access_key"},
		{"AWS_PROFILE=role", session.ExitUsage, "role_arn"},
		{"AWS_PROFILE=process", session.ExitError, `profile "process"`},
	} {
		t.Run(tc.env, func(t *testing.T) {
			newFakeS3(t)
			file := filepath.Join(t.TempDir(), "config")
			if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
				t.Fatal(err)
			}
			t.Setenv("AWS_CONFIG_FILE", file)
			for pair := range strings.FieldsSeq("AWS_ACCESS_KEY_ID= AWS_SECRET_ACCESS_KEY= " + tc.env) {
				name, value, _ := strings.Cut(pair, "=")
				t.Setenv(name, value)
			}
			newBucketUser(t).expect(tc.code, tc.want, "backup")
		})
	}
}

func TestInterruptedBackupInABucketBeginsAgain(t *testing.T) {
	s3 := newFakeS3(t)
	user := newBucketUser(t)
	s3.setRule(func(w http.ResponseWriter, r *http.Request) {
		if strings.Contains(r.URL.Path, "partition-2") {
			refuseAsS3(w, http.StatusForbidden, "QuotaExceeded")
			return
		}
		s3.store.ServeHTTP(w, r)
	})
	user.expect(session.ExitError, "2 of 3 partitions", "backup")
	s3.setRule(s3.store.ServeHTTP)
	user.expect(session.ExitError, "--continue", "backup verify")
	user.expect(session.ExitOK, "1 of 3 partitions", "backup")
	user.expect(session.ExitOK, "It has 3 keys", "backup verify")
	list, err := s3.objects.ListBucket(fakeBucket, nil, gofakes3.ListBucketPage{})
	if err != nil || len(list.Contents) != 4 {
		t.Errorf("the bucket has %+v, %v; want three partitions and the manifest", list, err)
	}
}
