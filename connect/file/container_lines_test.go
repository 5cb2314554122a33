// SPDX-License-Identifier: Apache-2.0

package file

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gregor/internal/testing/seeds"
)

func newMultilineFixture(t *testing.T, settings ...string) *fixture {
	return newFixture(t, append(settings, "container.logs=true", "multiline.start=^#")...)
}

func TestLinesJoinOnlyARecordThatBeganWithAMatch(t *testing.T) {
	f := newMultilineFixture(t)
	f.append("app.log", cri("stdout F GET /a", "stdout F ", "stdout P GET", "stdout F  /b"))
	f.append("app.log", cri("stdout F #1", "stderr F other", "stdout F at a"))
	f.expect("GET /a", "", "GET /b", "other")

	f.stop()
	f.rename("app.log", "app.log.1")
	f.append("app.log", cri("stdout F at b"))
	f.expect()
	f.wait(time.Second)
	f.expect("#1\nat a\nat b")

	f.append("app.log", cri("stdout F GET /c", "stdout F GET /d"))
	f.expect("GET /c", "GET /d")
}

func TestPlainFilesJoinLinesWithoutAMatch(t *testing.T) {
	f := newFixture(t, "multiline.start=^#")
	f.append("app.log", "a\nb\n#1\n")
	f.expect("a\nb")
}

func TestRestartRemembersHowALongRecordBegan(t *testing.T) {
	for first, want := range map[string][]string{"#": {"-end\nnext"}, "-": {"#end", "next"}} {
		f, sent := newMultilineFixture(t, "max.line.bytes=16"), strings.Repeat(first, 16)
		f.append("app.log", cri("stdout P "+sent, "stdout P "+want[0][:1]))
		f.expect(sent + "…")
		f.stop()
		f.append("app.log", cri("stdout F end", "stdout F next", "stdout F #2"))
		f.expect(want...)
	}
}

func TestRecordOfVeryManyLinesStaysOpen(t *testing.T) {
	f := newMultilineFixture(t)
	f.append("app.log", cri("stdout F #")+strings.Repeat(cri("stdout F a"), maxHeldParts+1)+cri("stdout F #"))
	f.expect("#\n"+strings.Repeat("a\n", maxHeldParts-1)+"…", "a\na")
}

func TestRecordIsClosedAfter30Timeouts(t *testing.T) {
	millis := 1 + seeds.Random(t).IntN(2000)
	setting, step := fmt.Sprint("multiline.timeout.ms=", millis), time.Duration(millis)*time.Millisecond/2

	t.Run("by the agent's clock", func(t *testing.T) {
		f := newMultilineFixture(t, setting)
		f.append("app.log", cri("stdout F #"))
		for range 60 {
			f.expect()
			f.wait(step)
			f.append("app.log", cri("stdout F a"))
		}
		f.expect("#" + strings.Repeat("\na", 60))
	})
	t.Run("by the times in a backlog, across a restart", func(t *testing.T) {
		f := newMultilineFixture(t, setting)
		for i, text := range "#" + strings.Repeat("a", 59) + "bc" {
			f.append("app.log", fmt.Sprintf("%s stdout F %c\n", f.now.Add(time.Duration(i)*step).Format(time.RFC3339Nano), text))
			if i == 30 {
				f.expect()
				f.stop()
			}
		}
		f.expect("#"+strings.Repeat("\na", 59), "b", "c")
	})
	t.Run("not by an outage or an extreme timeout", func(t *testing.T) {
		for _, setting := range []string{setting, "multiline.timeout.ms=0", "multiline.timeout.ms=400000000000"} {
			f := newMultilineFixture(t, setting, "batch.size=1")
			f.append("app.log", cri("stdout F #1", "stderr F full", "stdout F at a", "stdout F #2"))
			f.poll(true)
			f.wait(time.Hour)
			if got := lines(f.drain()); len(got) < 2 || got[1] != "#1\nat a" {
				t.Errorf("with %s, read %q, want the whole record in second place", setting, got)
			}
		}
	})
}
