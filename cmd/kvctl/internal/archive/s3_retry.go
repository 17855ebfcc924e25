package archive

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/skshohagmiah/clusterkit/internal/sleep"
)

// requestAttempts is how often a request is sent before its error is final.
const requestAttempts = 6

// retryBackoff lets the attempts span half a minute. minio-go adds up to 200 ms of jitter.
var retryBackoff = sleep.Backoff{Min: writeInterval, Max: 16 * time.Second}

// errUnavailable is returned when all attempts of a request have failed.
var errUnavailable = errors.New("the service is unavailable")

// retry repeats a request while its failure may be transient. minio-go's own retries would end after
// a few seconds, and do not cover the request for the bucket's region.
func (c *S3Client) retry(ctx context.Context, request func() error) error {
	for attempt := 1; ; attempt++ {
		err := request()
		response := minio.ToErrorResponse(err)
		// minio-go has just learned the region, or will renew a token that has expired.
		corrected := response.StatusCode == http.StatusBadRequest || response.Code == minio.AccessDenied && response.Region != ""
		switch {
		case attempt == 1 && corrected:
		case !isTransient(err), ctx.Err() != nil:
			return err
		case attempt == requestAttempts, attempt == requestAttempts/2 && !c.connected.Load(): // the endpoint is probably wrong
			return fmt.Errorf("%w after %d attempts: %w", errUnavailable, attempt, err)
		}
		if err := sleep.For(ctx, retryBackoff.Doubled(attempt-1)); err != nil {
			return err
		}
	}
}

// transientCodes can arrive with a status that does not ask for a retry, even with 200.
var transientCodes = []string{"InternalError", "SlowDown", "ServiceUnavailable", "RequestTimeout", "OperationAborted", "ConditionalRequestConflict"}

func isTransient(err error) bool {
	response := minio.ToErrorResponse(err)
	switch status := response.StatusCode; {
	case status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, slices.Contains(transientCodes, response.Code):
		return true
	case status != 0:
		return status >= http.StatusInternalServerError && status != http.StatusNotImplemented
	case errors.As(err, new(*tls.CertificateVerificationError)), errors.Is(err, http.ErrSchemeMismatch):
		return false
	default:
		return errors.As(err, new(net.Error)) || errors.Is(err, io.ErrUnexpectedEOF)
	}
}
