// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"

	"gregor/internal/config"
)

// ErrProtected is wrapped by the error for a topic with config.TopicProtected.
var ErrProtected = errors.New("is protected")

// CheckUnprotected returns an error that names a protected one of some topics. It serves to refuse early, and to explain a
// refusal that has no message. Settings that cannot be read count as unprotected, because the brokers enforce the protection.
func CheckUnprotected(ctx context.Context, adm *kadm.Client, topics ...string) error {
	if len(topics) == 0 {
		return nil
	}

	described, _ := adm.DescribeTopicConfigs(ctx, topics...)
	for _, topic := range described {
		for _, c := range topic.Configs {
			if c.Key == config.TopicProtected && config.IsProtected(c.MaybeValue()) {
				return fmt.Errorf("topic %s %w. %s", topic.Name, ErrProtected, config.HowToEndProtection(topic.Name))
			}
		}
	}
	return nil
}
