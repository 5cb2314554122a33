// SPDX-License-Identifier: Apache-2.0

package database

import (
	"testing"

	"gregor/connect"
)

func TestUseSSLNeverFallsBackToClearText(t *testing.T) {
	for _, c := range [][3]string{
		{"true", "", "require"}, {"false", "", "require"},
		{"true", "&verifyServerCertificate=true", "verify-ca"}, {"true", "&verifyServerCertificate=false", "require"},
		{"true", "&requireSSL=false", "require"}, {"true", "&sslMode=PREFERRED", "require"},
		{"false", "&sslMode=DISABLED", "disable"}, {"true", "&sslMode=DISABLED", "refused"},
	} {
		config := connect.Config{"connection.url": "jdbc:mysql://a/d?useSSL=true" + c[1], strictSSL: c[0]}
		s, err := Configure(t.Context(), config)
		got, _ := s.tlsMode()
		if err != nil {
			got = "refused"
		}
		if got != c[2] || len(s.unusedOptions()) > 0 {
			t.Errorf("strict %s, useSSL=true%s: %s (%v), unused %q; want %s", c[0], c[1], got, err, s.unusedOptions(), c[2])
		}
	}
}
