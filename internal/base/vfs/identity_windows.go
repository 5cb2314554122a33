// SPDX-License-Identifier: Apache-2.0

package vfs

func withReserve(_ string, u Usage) (Usage, error) { return u, nil }
