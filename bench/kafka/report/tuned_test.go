// SPDX-License-Identifier: Apache-2.0

package report

import (
	"errors"
	"testing"
)

var quickRun, slowRun = Pair{Gregor: 10, Kafka: 10}, Pair{Gregor: 500, Kafka: 10}

func TestRuleNeedsBothTheFactorAndTheMargin(t *testing.T) {
	for _, c := range []struct {
		pair Pair
		unit Unit
		want bool
	}{
		{Pair{Gregor: 300, Kafka: 100}, Milliseconds, true},
		{Pair{Gregor: 200, Kafka: 1}, Milliseconds, false},
		{Pair{Gregor: 2999, Kafka: 1000}, Milliseconds, false},
		{Pair{Gregor: 10, Kafka: 500}, Milliseconds, false},
		{Pair{Gregor: 20, Kafka: 0}, Fetches, true},
		{Pair{Gregor: 20, Kafka: 2}, Polls, false},
	} {
		if got := c.pair.BreaksRule(c.unit); got != c.want {
			t.Errorf("%+v %s breaks the rule = %t, want %t", c.pair, c.unit, got, c.want)
		}
	}
}

func TestMarkedCaseIsRepeatedUntilThreeRunsAgree(t *testing.T) {
	for _, c := range []struct {
		runs            Runs
		broken, settled bool
	}{
		{Runs{}, false, false},
		{Runs{quickRun}, false, true},
		{Runs{slowRun}, false, false},
		{Runs{slowRun, slowRun, slowRun}, true, true},
		{Runs{slowRun, quickRun, quickRun, slowRun}, false, false},
		{Runs{slowRun, quickRun, quickRun, slowRun, slowRun}, true, true},
		{Runs{slowRun, slowRun, quickRun, quickRun, quickRun}, false, true},
	} {
		if broken, settled := c.runs.Judge(Milliseconds); broken != c.broken || settled != c.settled {
			t.Errorf("%v: broken, settled = %t, %t, want %t, %t", c.runs, broken, settled, c.broken, c.settled)
		}
	}
}

func TestOnlySlowAndFailedCasesFailTheSet(t *testing.T) {
	slow := Runs{slowRun, slowRun, slowRun}
	for _, c := range []struct {
		result TunedCase
		want   Verdict
		passes bool
	}{
		{TunedCase{Runs: Runs{quickRun}}, Kept, true},
		{TunedCase{Runs: slow}, Slow, false},
		{TunedCase{Runs: slow, Unsynced: Runs{quickRun}}, Flushing, true},
		{TunedCase{Runs: slow, Unsynced: slow}, Slow, false},
		{TunedCase{Failure: errors.New("a record is missing")}, Failed, false},
	} {
		c.result.Unit = Milliseconds
		summary, passed := TunedSummary([]TunedCase{{Runs: Runs{quickRun}}, c.result})
		if got := c.result.Verdict(); got != c.want || passed != c.passes {
			t.Errorf("%s: verdict %s and passed = %t, want %s and %t. %s", c.result.Line(), got, passed, c.want, c.passes, summary)
		}
	}
}
