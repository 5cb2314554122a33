// SPDX-License-Identifier: Apache-2.0

package proxy

import "encoding/json"

// This file has the members of bodies that are accepted without effect. None of them can be a misnamed member that
// decides which data is read or written.

// consumedOrigin lets a consumed record be produced as it is.
type consumedOrigin struct {
	Topic  string
	Offset *int64
}

// namesOtherTarget reports whether the topic is not where a record came from, but where its sender wants it.
func (o consumedOrigin) namesOtherTarget(target string) bool {
	return o.Offset == nil && o.Topic != "" && o.Topic != target
}

// consumedData lets a consumed record stand for its offset.
type consumedData struct {
	Key, Value json.RawMessage
	protobufHints
}

// describedResource lets a resource of v3 be sent back after a change.
type describedResource struct {
	Kind, Metadata json.RawMessage
	Cluster        json.RawMessage `json:"cluster_id"`
}

// configDetails is what the resource of a setting has besides its name and value.
type configDetails struct {
	describedResource
	Source, Synonyms json.RawMessage
	Topic            json.RawMessage `json:"topic_name"`
	Broker           json.RawMessage `json:"broker_id"`
	IsDefault        json.RawMessage `json:"is_default"`
	IsReadOnly       json.RawMessage `json:"is_read_only"`
	IsSensitive      json.RawMessage `json:"is_sensitive"`
}
