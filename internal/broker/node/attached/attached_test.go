// SPDX-License-Identifier: Apache-2.0

package attached

import (
	"strings"
	"testing"

	"gregor/internal/config"
	"gregor/internal/testing/assert"
)

func TestSettingsOfEveryUnlinkedServiceGetAWarning(t *testing.T) {
	names := config.ServiceNames()
	assert.Equal(t, "the services", names, []string{"connect", "registry", "gateway", "events", "console"})

	for _, name := range names {
		s := assert.Must(config.Load(config.Options{SingleNode: true, Overrides: []string{"gregor." + name + ".anything=1"}}))
		if got := unlinked(s, nil); len(got) != 1 || !strings.Contains(got[0], `"`+name+`"`) {
			t.Errorf("warnings without %s = %q, want one that names it", name, got)
		}
		assert.Equal(t, "number of warnings with "+name, len(unlinked(s, []string{name})), 0)
	}
}

func TestAServiceThatIsTurnedOffGetsNoWarning(t *testing.T) {
	s := assert.Must(config.Load(config.Options{SingleNode: true, Overrides: []string{"registry.enable=false"}}))
	assert.Equal(t, "number of warnings", len(unlinked(s, nil)), 0)
}
