// SPDX-License-Identifier: Apache-2.0

package bounded

// NewClientIn is NewClient with a budget of the test's own.
var NewClientIn = newClient
