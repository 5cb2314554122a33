// SPDX-License-Identifier: Apache-2.0

package schema

import (
	"fmt"
	"strings"
)

// Strategy derives the subject of a record's key or value.
type Strategy int

// The subject name strategies.
const (
	TopicName Strategy = iota
	RecordName
	TopicRecordName
)

// ParseStrategy reads a strategy's Java class name, with or without its
// package, or a form such as TOPIC_RECORD_NAME. The empty name is TopicName.
func ParseStrategy(name string) (Strategy, error) {
	short := strings.ToLower(strings.TrimSpace(name[strings.LastIndex(name, ".")+1:]))
	switch strings.TrimSuffix(strings.TrimSuffix(strings.ReplaceAll(short, "_", ""), "strategy"), "name") {
	case "", "topic":
		return TopicName, nil
	case "record":
		return RecordName, nil
	case "topicrecord":
		return TopicRecordName, nil
	}
	return 0, fmt.Errorf("unknown subject name strategy %q: use TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy", name)
}

// Subject returns the subject. record is the result of [Schema.Name].
func (s Strategy) Subject(topic string, key bool, record string) string {
	switch {
	case s == RecordName:
		return record
	case s == TopicRecordName:
		return topic + "-" + record
	case key:
		return topic + "-key"
	}
	return topic + "-value"
}
