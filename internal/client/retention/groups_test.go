// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"strings"
	"testing"
)

func TestLossesOfGroups(t *testing.T) {
	fullNames := strings.NewReplacer("groups=", "gregor.retention.groups=", "finished=", "gregor.retention.finished.ms=")
	settings := func(text string) map[string]string { return settingsOf(fullNames.Replace(text)) }
	for _, c := range []struct{ before, after, want string }{
		{"", "groups=a", "[]"},
		{"groups=a", "groups=b,a", "[]"},
		{"groups=a,b", "groups=a", "[gregor.retention.groups]"},
		{"groups=a", "groups=b", "[gregor.retention.groups]"},
		{"groups=a retention.ms=-1", "retention.ms=-1", "[retention.bytes]"},
		{"groups=a", "", "[retention.bytes gregor.retention.groups]"},
		{"groups=a,b retention.ms=-1 finished=5", "groups=a retention.ms=-1 finished=5", "[gregor.retention.groups]"},
		{"groups=a", "groups=a finished=0", "[gregor.retention.finished.ms]"},
		{"groups=a finished=5", "groups=a finished=4", "[gregor.retention.finished.ms]"},
		{"groups=a finished=5", "groups=a finished=6", "[]"},
		{"groups=a finished=5", "groups=a", "[]"},
	} {
		keys := []string{}
		defaults := Defaults(settingsOf(kafkaDefaults + "log.retention.bytes=9"))
		for _, loss := range (Topic{Own: settings(c.before)}).Losses(settings(c.after), []Values{defaults}) {
			keys = append(keys, loss.Key)
		}
		if got := fmt.Sprint(keys); got != c.want {
			t.Errorf("from %q to %q: got losses by %s, want %s", c.before, c.after, got, c.want)
		}
	}
}

func TestNoEstimateByAgeWhileRetentionWaitsForGroups(t *testing.T) {
	topic := Topic{Own: settingsOf("gregor.retention.groups=a retention.ms=9")}
	defaults := []Values{Defaults(settingsOf(kafkaDefaults))}
	if l, known := topic.stricterLimits(settingsOf("gregor.retention.groups=a retention.ms=5"), defaults); known {
		t.Errorf("with a shorter time: got the limits %+v, want no estimate", l)
	}
	if l, known := topic.stricterLimits(settingsOf("retention.ms=9"), defaults); !known || l.millis != 9 || l.deletesMore {
		t.Errorf("without the group: got the limits %+v, want the topic's 9 ms alone", l)
	}
}

func TestALimitOfBytesIsSaidToDeleteUnfinishedRecords(t *testing.T) {
	for own, want := range map[string]bool{"gregor.retention.groups=a": true, "": false} {
		got := Topic{Own: settingsOf(own)}.HarmOf([]Loss{{bySize, "-1", "9"}})
		if strings.Contains(got, "have not finished") != want {
			t.Errorf("with the settings %q: got %q", own, got)
		}
	}
}
