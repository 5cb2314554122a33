//go:build oldest

// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"

	. "gregor/interop/goclients/verbs"
)

func admin(Args) { Must(errors.New("the verb admin needs the current version of sarama")) }

func faults(Args) { Must(errors.New("the verb faults needs the current version of sarama")) }
