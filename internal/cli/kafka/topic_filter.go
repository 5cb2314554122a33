// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"fmt"
	"strings"

	"gregor/internal/base/javaregexp"
)

func isInternal(topic string) bool {
	return topic == "__consumer_offsets" || topic == "__transaction_state" || topic == "__share_group_state"
}

// topicFilter is Kafka's include list: one of Java's regular expressions that
// must match the whole name, in which commas mean "or" and quotes at the ends
// are dropped.
func topicFilter(raw string) (*javaregexp.Pattern, error) {
	s := strings.ReplaceAll(strings.ReplaceAll(strings.TrimSpace(raw), ",", "|"), " ", "")
	s = strings.Trim(s, `"'`)
	p, err := javaregexp.Compile(s)
	if err != nil {
		return nil, fmt.Errorf("%s is an invalid regex.", s)
	}
	return p, nil
}
