// SPDX-License-Identifier: Apache-2.0

// Package model runs the workload of internal/testing/sim/logload against three real `gregor server` processes, with real files
// and sockets, and with franz-go beside the workload's own requests. The suite model runs it.
//
//	GREGOR=$PWD/bin/gregor go test -tags cluster ./test/model
package model
