// SPDX-License-Identifier: Apache-2.0

package server_test

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestAnAdministratorsConnectorsKeepOutOfTheUsersCredentials(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	s := startSecuredAlone(t, "config.providers=file", "config.providers.file.class=FileConfigProvider")
	t.Setenv("HOME", s.path("home"))
	t.Setenv("KAFKA_PROFILE_DIR", s.path("logins"))

	const content, refusal = "topic=pay\n", `FAILED.*credentials of a user`
	for i, name := range []string{"home/.aws/credentials", "logins/prod.properties"} {
		s.check(os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
		s.check(os.WriteFile(s.path(name), []byte(content), 0o600))
		link := s.path(fmt.Sprint("link", i))
		s.check(os.Symlink(s.path(name), link))

		for kind, config := range map[string]string{
			"source": fmt.Sprintf(`{"connector.class":"file-source","topic":"pay","file":%q}`, s.path(name)),
			"link":   fmt.Sprintf(`{"connector.class":"file-source","topic":"pay","file":%q}`, link),
			"sink":   s.sink("pay", name),
		} {
			s.admin.want(fmt.Sprintf("PUT /connectors/%s%d/config %s", kind, i, config), `^201 `)
			s.admin.await(fmt.Sprintf("/connectors/%s%d/status", kind, i), refusal)
		}
		s.awaitFile(name, "^"+content+"$")
	}

	// A reference still resolves, the rest of the home can be written, and no credential has reached the topic.
	s.admin.want("PUT /connectors/copy/config "+s.sink("${file:"+s.path("home/.aws/credentials")+":topic}", "home/copy"), `^201 `)
	s.awaitFile("home/copy", `^pay\n$`)
}
