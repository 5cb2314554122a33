// SPDX-License-Identifier: Apache-2.0

package console

import (
	"fmt"
	"testing"

	"gregor/internal/testing/assert"
)

func TestAnEditedDeadLetterCountsAsSentBack(t *testing.T) {
	t.Parallel()
	f := startFixture(t, smallShareState)
	f.failJobs("a", "b")
	f.broker.Topic("debugging", 1)
	v := f.visit().withChanges()
	v.await("dead-letters", `{"group":"workers"}`, `"waiting":"2"`)

	const edited = `{"topic":%q,"value":{"text":"mended"},"original":{"topic":"dlq.jobs","offset":"1"}}`
	v.call("records/send?apply", fmt.Sprintf(edited, "debugging"))
	assert.Equal(t, "left after sending elsewhere", f.leftForRedrive(), 2)
	v.call("records/send?apply", fmt.Sprintf(edited, "jobs"))
	assert.Equal(t, "left after sending back", f.leftForRedrive(), 1)
}
