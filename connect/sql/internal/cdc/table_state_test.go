// SPDX-License-Identifier: Apache-2.0

package cdc

import (
	"testing"
	"time"

	"gregor/internal/testing/assert"
)

func copiedItems() tableState { return tableState{}.withDefinition(itemsDefinition()) }

func failureWith(token string) givenUpTable {
	return givenUpTable{topic: itemsTopic, cause: "cause " + token, token: token}
}

func TestOnlyTheJobOfTheLastRevisionCompletesATable(t *testing.T) {
	first := copiedItems().outdated()
	second := first.outdated()
	assert.Equal(t, "unread after an earlier job", second.afterJob(first.definition().cause()).definition().Unread, true)
	assert.Equal(t, "unread after the job of a signal", second.afterJob("").definition().Unread, true)
	assert.Equal(t, "unread after its own job", second.afterJob(second.definition().cause()).definition().Unread, false)
	assert.Equal(t, "an unknown table that is outdated", tableState{}.outdated(), tableState{})
}

func TestTheStepsOfATableThatIsGivenUp(t *testing.T) {
	s := copiedItems().withSkipDoubt().afterFailure(failureWith("a"))
	assert.Equal(t, "the mark after a second failure", *s.afterFailure(failureWith("b")).givenUp, failureWith("a"))
	assert.Equal(t, "waits after another token", s.afterTokens([]string{"b"}, itemsTopic).awaitsToken(), true)

	s = s.afterTokens([]string{"b", "a"}, itemsTopic).resumingAt(100)
	assert.Equal(t, "the mark after its token", *s.givenUp, givenUpTable{topic: itemsTopic, cause: "cause a"})

	failedAgain := s.afterFailure(failureWith("c"))
	assert.Equal(t, "the mark after a failure that follows the token", *failedAgain.givenUp, failureWith("c"))
	assert.Equal(t, "the position to pass after that failure", failedAgain.resumeAt, 0)

	s = s.resumed(itemsDefinition())
	d := s.definition()
	assert.Equal(t, "given up, unread, emptied first and doubted at the end",
		[]bool{s.isGivenUp(), d.Unread, d.HasLostRows, d.MayHaveSkipped}, []bool{false, true, true, false})
}

func TestTheTokenOfADoubtAsksForARefill(t *testing.T) {
	s := copiedItems().afterLosingKeys(true, "a").withSharedKey([]string{"id", "n"}, "b")
	assert.Equal(t, "the findings", s.definition().keyFindings, keyFindings{KeyDoubt: "a", SharedKey: "id, n"})
	assert.Equal(t, "given up after another token", s.afterTokens([]string{"b"}, itemsTopic).isGivenUp(), false)

	asked := s.afterTokens([]string{"a"}, itemsTopic)
	assert.Equal(t, "given up and waiting after its token", []bool{asked.isGivenUp(), asked.awaitsToken()}, []bool{true, false})
	assert.Equal(t, "the findings after a TRUNCATE", s.withoutKeyDoubt().definition().keyFindings, keyFindings{})
	assert.Equal(t, "the doubt without a removed key", copiedItems().afterLosingKeys(false, "a").definition().KeyDoubt, "")
}

func TestWhichBlocksOutlastAReviewAndAChunk(t *testing.T) {
	found, unreadable := blockedTable{reason: "no key"}, blockedTable{reason: "no grant", isUnreadable: true}
	unread := copiedItems().outdated()
	for name, c := range map[string]struct {
		state                         tableState
		outlastsReview, outlastsChunk bool
	}{
		"a block that a review has found": {unread.withBlock(found), false, true},
		"a snapshot that cannot go on":    {unread.withBlock(unreadable), true, false},
		"a snapshot that is not due":      {copiedItems().withBlock(unreadable), false, false},
		"a table that was given up":       {unread.withBlock(unreadable).afterFailure(failureWith("a")), false, false},
	} {
		assert.Equal(t, name+" after a review", c.state.beforeReview().blocked.reason != "", c.outlastsReview)
		assert.Equal(t, name+" after a chunk", c.state.afterChunk().blocked.reason != "", c.outlastsChunk)
	}
	assert.Equal(t, "a lock after a review", tableState{}.withLock(itemsTopic).beforeReview(), tableState{})
}

func TestTheWaitOfAJobLastsUntilItsNextChunk(t *testing.T) {
	first, later := time.Unix(1, 0), time.Unix(2, 0)
	s := tableState{}.afterWait("1.1", first).afterLosingTurn([]string{"writer"})
	assert.Equal(t, "a further wait", *s.afterWait("1.1", later).held, heldJob{"1.1", first, []string{"writer"}})
	assert.Equal(t, "the wait of another job", *s.afterWait("1.2", later).held, heldJob{cause: "1.2", since: later})
	assert.Equal(t, "a wait after a chunk", *s.afterChunk().afterWait("1.1", later).held, heldJob{cause: "1.1", since: later})
}

func TestTheKeysOfANewPartitionAreKeptUntilItIsJudged(t *testing.T) {
	s := copiedItems().afterFirstChange(partitionOID, 700)
	assert.Equal(t, "partial keys in the first run", s.sent.isPartial, false)
	assert.Equal(t, "keys before the verdict", s.withoutSentKeys().sent != nil, true)
	assert.Equal(t, "the partitions of a table that is copied", s.withoutNewPartitions().definition().firstChanges(), []uint32{700})

	restarted := tableState{stored: s.stored}.afterFirstChange(partitionOID+1, 701)
	assert.Equal(t, "partial keys after a restart", restarted.sent.isPartial, true)

	s = s.afterFailure(failureWith("a")).withoutNewPartitions()
	assert.Equal(t, "a doubt once no review can judge the partition", s.definition().MayHaveSurplus, true)
	assert.Equal(t, "keys after that", s.withoutSentKeys().sent != nil, false)
}

func TestAnUnsentChangeIsADoubtOnlyBehindARecord(t *testing.T) {
	for _, isUnsent := range []bool{false, true} {
		s := tableState{}.withDefinition(definition{OID: itemsOID, IsUnsent: isUnsent}).afterUnsentChange()
		assert.Equal(t, "the doubt", s.definition().MayHaveSurplus, !isUnsent)
	}
}
