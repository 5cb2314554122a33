// SPDX-License-Identifier: Apache-2.0

package config

import (
	"regexp"

	"gregor/internal/protocol/internaltopic"
)

// Audit has the destinations of the audit log; "": none.
type Audit struct{ File, Topic string }

// Audit returns the settings of the audit log.
func (s *Settings) Audit() Audit {
	return Audit{File: s.text("gregor.audit.file"), Topic: s.text("gregor.audit.topic")}
}

var auditRows = []Property{
	{
		Name: "gregor.audit.file", Type: String, Default: "", Importance: Medium, Path: PathPrivate,
		Doc: "File to which this node appends administrative requests, denials and failed authentications, as lines of JSON. Empty: none.",
	},
	{
		Name: "gregor.audit.topic", Type: String, Default: "", Importance: Medium,
		Valid: auditTopic(),
		Doc:   "Topic to which this broker writes the records of the audit log. It is created if it does not exist. Empty: none.",
	},
}

func auditTopic() Valid {
	return Valid{
		Text: "empty, or the name of a topic", Why: "must be a valid topic name, and not that of an internal topic",
		ok: func(v any) bool {
			name := v.(string)
			legal := len(name) <= 249 && regexp.MustCompile(`^[a-zA-Z0-9._-]*$`).MatchString(name) && name != "." && name != ".."
			return legal && !internaltopic.Is(name) && name != internaltopic.Metadata
		},
	}
}
