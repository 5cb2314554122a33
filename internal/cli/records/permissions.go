// SPDX-License-Identifier: Apache-2.0

package records

import (
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
)

// missingPermission takes the name of an operation, such as DescribeConfigs.
func missingPermission(operation, topic string) error {
	word := strings.ToLower(strings.Replace(operation, "Configs", "-configs", 1))
	return fmt.Errorf("this user lacks the permission %s on topic %s. An administrator can grant it with gregor acl add USER %s --topic %[2]s", operation, topic, word)
}

// ExplainDeniedWrite names the missing permission if a producer was denied, and returns other errors unchanged.
// A user who may write to no topic is already denied a producer id, and that error blames the cluster.
func ExplainDeniedWrite(topic string, err error) error {
	if errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed) {
		return missingPermission("Write", topic)
	}
	return err
}
