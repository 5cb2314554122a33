// SPDX-License-Identifier: Apache-2.0

package azure

import (
	"encoding/xml"
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/runtime"

	"gregor/internal/base/objstore"
	"gregor/internal/cloudstore/storehttp"
)

// causes has the errors of package objstore, by Azure's codes.
var causes = map[string]error{
	"BlobNotFound":                        objstore.ErrNotFound,
	"ContainerNotFound":                   objstore.ErrNoBucket,
	"ContainerBeingDeleted":               objstore.ErrNoBucket,
	"BlobArchived":                        objstore.ErrArchived,
	"BlobBeingRehydrated":                 objstore.ErrArchived,
	"BlobImmutableDueToPolicy":            objstore.ErrLocked,
	"BlobImmutableDueToLegalHold":         objstore.ErrLocked,
	"LeaseIdMissing":                      objstore.ErrLocked,
	"SnapshotsPresent":                    objstore.ErrLocked,
	"BlobUsesCustomerSpecifiedEncryption": objstore.ErrEncryptionKey,
	"UnsupportedHeader":                   objstore.ErrUnsupported,
	"UnsupportedQueryParameter":           objstore.ErrUnsupported,
	"OperationTimedOut":                   objstore.ErrBusy,
}

func (s *store) explain(action, key string, err error) error {
	if err == nil {
		return nil
	}
	if response, ok := errors.AsType[*azcore.ResponseError](err); ok {
		err = refusal(response)
	}
	return fmt.Errorf("%s %s: %w", action, s.URL(key), err)
}

// errorBody is the part of Azure's answer that may be shown.
type errorBody struct {
	Message, AuthenticationErrorDetail string
	HeaderName, HeaderValue            string
	QueryParameterName                 string
}

// refusedPart names what a message such as "One of the HTTP headers is not supported" is about. Values may be secrets,
// except for the version of the protocol, which an emulator or Azure Stack may not know yet.
func (b errorBody) refusedPart() string {
	switch {
	case strings.EqualFold(b.HeaderName, "x-ms-version") && b.HeaderValue != "":
		return " Header: " + b.HeaderName + ": " + b.HeaderValue
	case b.HeaderName != "":
		return " Header: " + b.HeaderName
	case b.QueryParameterName != "":
		return " Query parameter: " + b.QueryParameterName
	}
	return ""
}

func refusal(response *azcore.ResponseError) error {
	var body errorBody
	content, _ := runtime.Payload(response.RawResponse) // Without a body, the status and the code remain.
	_ = xml.Unmarshal(content, &body)
	message, _, _ := strings.Cut(body.Message, "\nRequestId:")

	// Other details quote the signature, or what was signed.
	detail := body.AuthenticationErrorDetail
	wrongClock := strings.HasPrefix(detail, "Request date header too")
	if wrongClock || strings.HasPrefix(detail, "Signature not valid in the specified") || strings.HasPrefix(detail, "Signed expiry time") {
		message = detail
	}

	message += body.refusedPart()

	cause := causes[response.ErrorCode]
	switch {
	case wrongClock:
		cause = objstore.ErrClock
	case strings.HasPrefix(response.ErrorCode, "KeyVault"):
		cause = objstore.ErrEncryptionKey
	}
	return storehttp.Refusal(cause, response.StatusCode, response.ErrorCode, message)
}

func isPastTheEnd(err error) bool {
	response, ok := errors.AsType[*azcore.ResponseError](err)
	return ok && response.StatusCode == http.StatusRequestedRangeNotSatisfiable
}
