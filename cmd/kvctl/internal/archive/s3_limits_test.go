package archive

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
	"github.com/skshohagmiah/clusterkit/test/kit/memnet"
)

// service is a bucket on virtual time. It fails the test if a request exceeds a documented limit of S3,
// Google Cloud Storage or R2.
type service struct {
	t       *testing.T
	network *memnet.Network
	objects *s3mem.Backend
	store   http.Handler
	bucket  bucket

	mu sync.Mutex
	// fault serves a request in place of the store, if it returns true.
	fault func(w http.ResponseWriter, r *http.Request) bool
	// changed is when each object was last written or deleted.
	changed map[string]time.Time
	// requests counts the requests of each kind, and parts has the sizes of the stored parts.
	requests map[string]int
	parts    []int64
}

// newService answers under the name of Google's endpoint, which minio-go treats differently. All
// connections stay in memory.
func newService(t *testing.T) *service {
	s := &service{t: t, network: memnet.ForTest(t), objects: s3mem.New(), changed: map[string]time.Time{}, requests: map[string]int{}}
	s.store = gofakes3.New(s.objects, gofakes3.WithAutoBucket(true), gofakes3.WithHostBucketBase("storage.googleapis.com")).Server()
	s.setFault(func(http.ResponseWriter, *http.Request) bool { return false })
	l, err := s.network.Attach("s3").Listen("tcp", "s3:80")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: s}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	host := s.network.Attach("kvctl")
	getenv := environment(t, "", "AWS_ENDPOINT_URL=http://storage.googleapis.com AWS_ACCESS_KEY_ID=id AWS_SECRET_ACCESS_KEY=secret")
	s.bucket, err = bucketAt("s3://backups/monday", getenv, func(ctx context.Context, network, _ string) (net.Conn, error) {
		return host.DialContext(ctx, network, "s3:80")
	})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func (s *service) setFault(fault func(http.ResponseWriter, *http.Request) bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fault = fault
}

func kindOf(r *http.Request) string {
	switch query := r.URL.Query(); {
	case query.Has("location"):
		return "location"
	case query.Has("uploads"):
		return "initiate"
	case query.Has("uploadId"):
		return map[string]string{http.MethodPut: "part", http.MethodPost: "complete", http.MethodDelete: "abort"}[r.Method]
	default:
		return strings.ToLower(r.Method)
	}
}

func (s *service) count(kind string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.requests[kind]
}

func (s *service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	kind := kindOf(r)
	s.mu.Lock()
	s.requests[kind]++
	fault := s.fault
	s.mu.Unlock()
	if fault(w, r) {
		return
	}
	s.store.ServeHTTP(w, r)

	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Method == http.MethodPut && (r.ContentLength < 0 || r.Header.Get("Content-Md5") == "" || r.Header.Get("X-Amz-Trailer") != "") {
		s.t.Errorf("%s needs a length and an MD5 sum, and no trailer: %v", r.URL, r.Header)
	}
	switch kind {
	case "part":
		if n := len(s.parts); n > 0 && (s.parts[n-1] < 5<<20 || s.parts[n-1] != s.parts[0] || r.ContentLength == 0) {
			s.t.Errorf("a part of %d bytes follows the parts %v", r.ContentLength, s.parts)
		}
		s.parts = append(s.parts, r.ContentLength)
	case "put", "complete", "delete":
		if since := time.Since(s.changed[r.URL.Path]); since < time.Second {
			s.t.Errorf("%s of %s comes %v after its last change", kind, r.URL.Path, since)
		}
		s.changed[r.URL.Path] = time.Now()
	}
}

// roundTrip stores a file, compares it, and deletes it.
func (s *service) roundTrip(size int) error {
	ctx := s.t.Context()
	content := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	if err := s.bucket.create(ctx, "file", writing(content)); err != nil {
		return err
	}
	stored, err := readAll(ctx, s.bucket, "file", 2*partSize)
	if err != nil {
		return err
	}
	if !bytes.Equal(stored, content) {
		s.t.Errorf("%d bytes were stored as %d other ones", size, len(stored))
	}
	return s.bucket.remove(ctx, "file")
}

func reject(status int, code string) func(*service, http.ResponseWriter, *http.Request) {
	return func(_ *service, w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(status)
		fmt.Fprintf(w, "<Error><Code>%s</Code><Message>%[1]s</Message></Error>", code)
	}
}

// hang neither reads nor responds.
func hang(s *service, _ http.ResponseWriter, _ *http.Request) { <-s.t.Context().Done() }

// transientFaults are the ways in which a service fails a request that it would accept later.
var transientFaults = map[string]func(*service, http.ResponseWriter, *http.Request){
	"429":      reject(http.StatusTooManyRequests, "TooManyRequests"),
	"500":      reject(http.StatusInternalServerError, "InternalError"),
	"503":      reject(http.StatusServiceUnavailable, "SlowDown"),
	"409":      reject(http.StatusConflict, "OperationAborted"),
	"silence":  hang,
	"dropping": func(*service, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) },
	"half a response": func(s *service, w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
		_ = http.NewResponseController(w).Flush()
		hang(s, w, r)
	},
}

func TestEveryRequestOutlastsATransientFault(t *testing.T) {
	for name, fault := range transientFaults {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newService(t)
				s.setFault(func(w http.ResponseWriter, r *http.Request) bool {
					fails := s.count(kindOf(r)) <= 2
					if fails {
						fault(s, w, r)
					}
					return fails
				})
				if err := s.roundTrip(200 << 10); err != nil {
					t.Fatal(err)
				}
				if name != "503" && name != "silence" {
					return
				}
				if err := s.roundTrip(partSize + 1); err != nil || len(s.parts) != 2 {
					t.Errorf("%v, with the parts %v", err, s.parts)
				}
			})
		})
	}
}

func TestALastingFaultEndsWithAnError(t *testing.T) {
	for _, name := range []string{"503", "silence", "half a response"} {
		for kind, size := range map[string]int{"location": 1, "put": 200 << 10, "get": 1, "delete": 1} {
			synctest.Test(t, func(t *testing.T) {
				s := newService(t)
				s.setFault(func(w http.ResponseWriter, r *http.Request) bool {
					if kindOf(r) == kind {
						transientFaults[name](s, w, r)
					}
					return kindOf(r) == kind
				})
				began := time.Now()
				err := s.roundTrip(size)
				if took := time.Since(began); !errors.Is(err, errUnavailable) || took > 8*time.Minute {
					t.Errorf("%s of each %s: %v after %v", name, kind, err, took)
				}
			})
		}
	}
}

func TestAStalledMultipartUploadIsAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t)
		s.setFault(func(w http.ResponseWriter, r *http.Request) bool {
			if kindOf(r) == "part" {
				hang(s, w, r)
			}
			return kindOf(r) == "part"
		})
		if err := s.roundTrip(partSize + 1); !errors.Is(err, errUnavailable) || s.count("abort") != 1 {
			t.Errorf("%v, after the requests %v", err, s.requests)
		}
	})
}

func TestAnUploadIsCompleteThoughTheResponseWasLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t)
		s.setFault(func(_ http.ResponseWriter, r *http.Request) bool {
			if kindOf(r) == "complete" && s.count("complete") == 1 {
				s.store.ServeHTTP(httptest.NewRecorder(), r)
				panic(http.ErrAbortHandler)
			}
			return false
		})
		if err := s.roundTrip(partSize + 1); err != nil {
			t.Error(err)
		}
	})
}

// slowBody is a request body that is read at 4 KiB a second.
type slowBody struct{ io.ReadCloser }

func (b slowBody) Read(p []byte) (int, error) {
	_ = sleep.For(context.Background(), time.Second)
	return b.ReadCloser.Read(p[:min(len(p), 4<<10)])
}

func TestASlowUploadSucceedsAtTheFirstAttempt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t)
		s.setFault(func(_ http.ResponseWriter, r *http.Request) bool {
			if kindOf(r) == "put" {
				r.Body = slowBody{r.Body}
			}
			return false
		})
		if err := s.roundTrip(2 << 20); err != nil || s.count("put") != 1 {
			t.Errorf("%v, after the requests %v", err, s.requests)
		}
	})
}

func TestADownloadThatStallsIsResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t)
		s.setFault(func(w http.ResponseWriter, r *http.Request) bool {
			if kindOf(r) != "get" || s.count("get") > 1 {
				return false
			}
			whole := httptest.NewRecorder()
			s.store.ServeHTTP(whole, r)
			maps.Copy(w.Header(), whole.Header())
			w.Write(whole.Body.Next(50 << 10))
			hang(s, w, r)
			return true
		})
		if err := s.roundTrip(100 << 10); err != nil || s.count("get") != 2 {
			t.Errorf("%v, after the requests %v", err, s.requests)
		}
	})
}

// Without the permission to ask for the region, a client learns it from the first rejection.
func TestARequestToTheWrongRegionIsSignedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t)
		s.setFault(func(w http.ResponseWriter, r *http.Request) bool {
			switch {
			case kindOf(r) == "location":
				reject(http.StatusForbidden, "AccessDenied")(s, w, r)
			case !strings.Contains(r.Header.Get("Authorization"), "/eu-north-1/"):
				w.Header().Set("X-Amz-Bucket-Region", "eu-north-1")
				reject(http.StatusBadRequest, "AuthorizationHeaderMalformed")(s, w, r)
			default:
				return false
			}
			return true
		})
		if err := s.roundTrip(1); err != nil {
			t.Error(err)
		}
	})
}

// backupTo runs a backup of the model for at most the given time. It returns the last progress.
func (m *model) backupTo(to Place, limit time.Duration) (partitions int, err error) {
	c := m.cluster()
	defer c.Client.Close()
	ctx, cancel := context.WithCancel(m.t.Context())
	defer cancel()
	defer time.AfterFunc(limit, cancel).Stop()
	err = Create(ctx, c, to, Options{Continue: true, Progress: func(done Manifest) { partitions = len(done.Files) }, Warn: func(string) {}})
	return partitions, err
}

// The service checks the rate. Scans are quick here, so the partitions follow each other within a second.
func TestABackupChangesEachObjectOnceASecond(t *testing.T) {
	for limit := 150 * time.Millisecond; limit < 3*time.Second; limit += 200 * time.Millisecond {
		synctest.Test(t, func(t *testing.T) {
			s, m := newService(t), newModel(t, 1)
			m.busy = true
			m.scanTime = 300 * time.Millisecond
			copied, _ := m.backupTo(s.bucket, limit)
			if _, incomplete := Verify(t.Context(), s.bucket); incomplete != nil {
				if _, err := m.backupTo(s.bucket, time.Hour); err != nil {
					t.Fatalf("after %v: %v", limit, err)
				}
			}
			if m.scans > modelPartitions+1 { // the interruption costs at most the running one
				t.Errorf("after %v and %d partitions, both runs have taken %d scans", limit, copied, m.scans)
			}
			m.checkKeysIn(s.bucket)
		})
	}
}

func TestABackupLeavesNoOtherObjects(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, m := newService(t), newModel(t, 1)
		m.busy = true
		m.scanTime = 0
		began := time.Now()
		if _, err := m.backupTo(s.bucket, time.Hour); err != nil || time.Since(began) > 2*writeInterval {
			t.Fatalf("%v after %v", err, time.Since(began))
		}
		m.checkKeysIn(s.bucket)
		if list, err := s.objects.ListBucket("backups", nil, gofakes3.ListBucketPage{}); err != nil || len(list.Contents) != modelPartitions+1 {
			t.Errorf("the bucket has %+v, %v", list, err)
		}
	})
}

func TestABackupStopsDeletingWhenTheServiceDoesNotRespond(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, m := newService(t), newModel(t, 1)
		m.busy = true
		s.setFault(func(w http.ResponseWriter, r *http.Request) bool {
			if kindOf(r) == "delete" {
				hang(s, w, r)
			}
			return kindOf(r) == "delete"
		})
		if _, err := m.backupTo(s.bucket, time.Hour); err != nil || s.count("delete") != requestAttempts {
			t.Fatalf("%v, after the requests %v", err, s.requests)
		}
		m.checkKeysIn(s.bucket)
	})
}

func TestAWrongEndpointFailsWithinSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newService(t)
		s.network.Attach("s3") // a host without a listener
		began := time.Now()
		if err := s.roundTrip(1); !errors.Is(err, syscall.ECONNREFUSED) || time.Since(began) > 5*time.Second {
			t.Errorf("%v after %v", err, time.Since(began))
		}
	})
}
