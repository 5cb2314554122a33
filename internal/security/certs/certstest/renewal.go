// SPDX-License-Identifier: Apache-2.0

package certstest

import (
	"testing"
	"time"
)

// Until returns the same authority, with a certificate that issuer has signed and that expires at end.
func (a *Authority) Until(t testing.TB, end time.Time, issuer *Authority) *Authority {
	t.Helper()
	cert := *a.cert
	cert.NotAfter = end
	return &Authority{PEM: issuer.sign(t, &cert, a.key), key: a.key, cert: &cert}
}
