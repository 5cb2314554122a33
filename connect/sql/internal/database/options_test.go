// SPDX-License-Identifier: Apache-2.0

package database

import (
	"testing"

	"gregor/connect"
)

func TestUseSSLNeverFallsBackToClearText(t *testing.T) {
	for _, c := range [][3]string{
		{"0.2", "", "verify-full"}, {"0.3", "", "require"}, {"0.4", "", "require"}, {"", "", "require"},
		{"0.2", "&verifyServerCertificate=true", "verify-full"}, {"0.2", "&verifyServerCertificate=false", "require"},
		{"0.3", "&requireSSL=false", "require"}, {"0.3", "&sslMode=PREFERRED", "require"},
		{"0.3", "&sslMode=DISABLED", "disable"}, {"0.4", "&sslMode=DISABLED", "refused"},
	} {
		config := connect.Config{"connection.url": "jdbc:mysql://a/d?useSSL=true" + c[1], connect.BehaviourProperty: c[0]}
		s, err := Configure(t.Context(), config)
		got, _ := s.tlsMode()
		if err != nil {
			got = "refused"
		}
		if got != c[2] || len(s.unusedOptions()) > 0 {
			t.Errorf("behaviour %q, useSSL=true%s: %s (%v), unused %q; want %s", c[0], c[1], got, err, s.unusedOptions(), c[2])
		}
	}
}
