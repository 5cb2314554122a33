// SPDX-License-Identifier: Apache-2.0

// Package integration has the tests of package backup that need a broker. Beside the tests of its private code, they
// would make Go compile all packages between backup and brokertest a second time.
package integration
