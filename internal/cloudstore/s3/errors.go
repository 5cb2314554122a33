// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"

	"gregor/internal/base/lazyregexp"
	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore/storehttp"
)

// causes has the errors of package objstore, by the codes of Amazon, MinIO and Google.
var causes = map[string]error{
	"NoSuchKey":                      objstore.ErrNotFound,
	"NoSuchBucket":                   objstore.ErrNoBucket,
	"RequestTimeTooSkewed":           objstore.ErrClock,
	"ExpiredToken":                   objstore.ErrDenied,
	"InvalidToken":                   objstore.ErrDenied,
	"QuotaExceeded":                  objstore.ErrFull,
	"XMinioStorageFull":              objstore.ErrFull,
	"XMinioAdminBucketQuotaExceeded": objstore.ErrFull,
	"InvalidObjectState":             objstore.ErrArchived,
	"ObjectNotInActiveTierError":     objstore.ErrArchived,
	"RetentionPolicyNotMet":          objstore.ErrLocked,
	"ObjectUnderActiveHold":          objstore.ErrLocked,
	"NotImplemented":                 objstore.ErrUnsupported,
	"SlowDown":                       objstore.ErrBusy,
	"RequestTimeout":                 objstore.ErrBusy,
	"KMS.ThrottlingException":        objstore.ErrBusy,
}

// aboutKMS matches the message for a missing permission on a key, whose code is only AccessDenied.
var aboutKMS = lazyregexp.New(`\bkms:[A-Z]|\bKMS\b`)

func (s *store) explain(action, key string, err error) error {
	if err == nil {
		return nil
	}

	if response := minio.ToErrorResponse(err); response.StatusCode != 0 {
		cause := causes[response.Code]
		if cause == nil && (strings.Contains(strings.ToLower(response.Code), "kms") || aboutKMS().MatchString(response.Message)) {
			cause = objstore.ErrEncryptionKey
		}
		err = storehttp.Refusal(cause, response.StatusCode, response.Code, response.Message)
	}
	return fmt.Errorf("%s %s: %w", action, s.URL(key), err)
}

// keepDetails moves the elements of an error that the library drops into its Message. Google gives its reason in Details, and
// Amazon names a refused header or argument. Their values may be secrets.
type keepDetails struct{ next http.RoundTripper }

var (
	details     = lazyregexp.New(`(?s)</Message>\s*<Details>(.*?)</Details>`)
	refusedPart = lazyregexp.New(`(?s)</Message>(.*?)<(?:Header|ArgumentName)>([^<]*)</(?:Header|ArgumentName)>`)
)

func (k keepDetails) RoundTrip(req *http.Request) (*http.Response, error) {
	resp, err := k.next.RoundTrip(req)
	if err != nil || resp.StatusCode < http.StatusBadRequest {
		return resp, err
	}
	defer resp.Body.Close()

	content, err := io.ReadAll(io.LimitReader(resp.Body, 1<<20))
	if err != nil {
		return nil, err
	}

	content = details().ReplaceAll(content, []byte(" $1</Message>"))
	content = refusedPart().ReplaceAll(content, []byte(" Refused: $2</Message>$1"))
	resp.Body = io.NopCloser(bytes.NewReader(content))
	return resp, nil
}
