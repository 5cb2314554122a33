// SPDX-License-Identifier: Apache-2.0

package payload

import (
	"bytes"

	logspb "go.opentelemetry.io/proto/otlp/logs/v1"
	metricspb "go.opentelemetry.io/proto/otlp/metrics/v1"
	"google.golang.org/protobuf/proto"
)

const (
	// bytesPerMessage is the size of the largest decoded messages, which are log records and data points.
	bytesPerMessage = 256
	// copiesOfBody covers the strings and numbers of the messages, and the copy of a body that has to be repaired.
	copiesOfBody = 4
)

// OTLPLogsBytes returns about the most memory that OTLPLogs takes for the decoded messages of a body.
func OTLPLogsBytes(body []byte, isJSON bool) int64 {
	return decodedBytes(body, isJSON, &logspb.LogsData{})
}

// OTLPMetricsBytes is OTLPLogsBytes for OTLPMetrics.
func OTLPMetricsBytes(body []byte, isJSON bool) int64 {
	return decodedBytes(body, isJSON, &metricspb.MetricsData{})
}

func decodedBytes(body []byte, isJSON bool, m proto.Message) int64 {
	var messages int
	if isJSON {
		messages = bytes.Count(body, []byte("{"))
	} else {
		_ = countMessages(body, m.ProtoReflect().Descriptor(), 1, &messages) // After an error, unmarshal decodes nothing.
	}
	return bytesPerMessage*int64(min(messages, maxMessages)) + copiesOfBody*int64(len(body))
}
