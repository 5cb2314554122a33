// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestPrintSubtopology(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	tool := &streamsGroupsTool{groupsTool: &groupsTool{env: &Env{Out: &out}}}
	tool.printSubtopology("0", []kmsg.TopologyDescriptionNode{
		{NodeType: 1, Name: "in", SourceTopics: []string{"b", "a"}, Successors: []string{"out", "count"}},
		{NodeType: 2, Name: "count", Stores: []string{"counts"}},
		{NodeType: 3, Name: "out", SinkTopic: new("c")},
	}...)
	const want = `   Sub-topology: 0
    Source: in (topics: [a, b])
      --> count, out
    Processor: count (stores: [counts])
      --> none
      <-- in
    Sink: out (topic: c)
      <-- in

`
	if out.String() != want {
		t.Errorf("printed\n%swant\n%s", out.String(), want)
	}
}
