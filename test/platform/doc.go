// SPDX-License-Identifier: Apache-2.0

// Package platform tries the built program where systems differ: files, their names, sockets, and a killed process.
// The script .ci/native runs the tests on the system itself, and the suite wine runs them with a build for Windows.
//
//	GREGOR=$PWD/bin/gregor go test -tags cluster ./test/platform
package platform
