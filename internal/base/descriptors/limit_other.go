// SPDX-License-Identifier: Apache-2.0

//go:build !unix

package descriptors

func systemLimit() Limit { return Unlimited }
