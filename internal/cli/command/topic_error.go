// SPDX-License-Identifier: Apache-2.0

package command

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"gregor/internal/client"
)

// TopicError returns the error for a rejected request about a topic, with the broker's message if it
// has one.
func TopicError(topic string, err error, message string) error {
	if errors.Is(err, kerr.UnknownTopicOrPartition) {
		return fmt.Errorf("there is no topic %s (see gregor topic list)", topic)
	}
	return fmt.Errorf("%s: %s", topic, cmp.Or(message, client.ErrorText(err)))
}
