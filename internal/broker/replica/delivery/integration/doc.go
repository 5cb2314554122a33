// SPDX-License-Identifier: Apache-2.0

// Package integration has the tests of package delivery that need a broker. Beside the tests of its private code, they
// would make Go compile all packages between delivery and brokertest a second time.
package integration
