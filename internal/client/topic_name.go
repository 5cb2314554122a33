// SPDX-License-Identifier: Apache-2.0

package client

import (
	"fmt"
	"strings"
)

// CheckTopicName refuses a name that brokers would refuse.
func CheckTopicName(name string) error {
	const legal = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"
	if name == "" || name == "." || name == ".." || len(name) > 249 || strings.Trim(name, legal) != "" {
		return fmt.Errorf("%.300q is not a topic name, which has 1 to 249 letters, digits, '.', '_' and '-'", name)
	}
	return nil
}
