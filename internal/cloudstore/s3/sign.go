// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"crypto/sha256"
	"fmt"
	"net/http"

	"github.com/minio/minio-go/v7/pkg/signer"
)

// Sign returns a request with this body to another service of AWS, with its signature.
func (k Keys) Sign(r *http.Request, body []byte, region, service string) *http.Request {
	r.Header.Set("X-Amz-Content-Sha256", fmt.Sprintf("%x", sha256.Sum256(body)))
	return signer.SignV4WithServiceType(*r, k.ID, k.Secret, k.SessionToken, region, service)
}
