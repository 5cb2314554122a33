// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"gregor/internal/cli/kafka"
	"gregor/internal/service/console"
)

func init() { console.InternalRecordJSON = kafka.InternalRecordJSON }
