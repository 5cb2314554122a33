// SPDX-License-Identifier: Apache-2.0

package behaviour

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"gregor/connect"
	"gregor/internal/base/release"
)

func TestEveryAcceptedReleaseIsStoredAsAValueThatEarlierWorkersRead(t *testing.T) {
	names := Releases()
	running := strings.Join(strings.Split(release.Version, ".")[:2], ".")
	if last := names[len(names)-1]; last != running {
		t.Errorf("the last accepted release is %s, want that of %s", last, release.Version)
	}

	var stored []string
	for _, name := range names {
		stored = append(stored, AsStored(connect.Config{connect.BehaviourProperty: name})[connect.BehaviourProperty])
	}
	if got, want := slices.Compact(stored), []string{"0.2", "0.3", "0.4", "0.12"}; !slices.Equal(got, want) {
		t.Errorf("%q are stored as %q, want %q", names, got, want)
	}
}

func TestOtherValuesAreStoredUnchanged(t *testing.T) {
	for _, c := range []connect.Config{{"name": "c"}, {connect.BehaviourProperty: "9"}, {connect.BehaviourProperty: "${env:RELEASE}"}} {
		if got := AsStored(c); !maps.Equal(got, c) {
			t.Errorf("%v is stored as %v, want no change", c, got)
		}
	}
}

func TestAStoredConfigurationIsReturnedAsItWasWritten(t *testing.T) {
	configs := []connect.Config{{"name": "c"}}
	for _, value := range append(Releases(), "0.4 ", "${env:RELEASE}") {
		configs = append(configs, connect.Config{connect.BehaviourProperty: value})
	}
	for _, written := range configs {
		if got := AsWritten(AsStored(written), RecordLabel(written, release.Behaviour04)); !maps.Equal(got, written) {
			t.Errorf("%v is returned as %v, want no change", written, got)
		}
	}
}

func TestALabelWithOtherDefaultsDoesNotReplaceTheProperty(t *testing.T) {
	stored := connect.Config{connect.BehaviourProperty: "0.3"}
	for _, label := range []string{"", Unknown, "0.2", "0.6", "0.999"} {
		if got := AsWritten(stored, label); !maps.Equal(got, stored) {
			t.Errorf("with the label %q, %v is returned as %v, want no change", label, stored, got)
		}
	}
}
