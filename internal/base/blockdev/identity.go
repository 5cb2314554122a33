// SPDX-License-Identifier: Apache-2.0

package blockdev

// Identity tells a file from its copies, also after a reboot. It has only the attributes that the system reports.
//
// A copied file has another time of creation, and a volume that was made from a snapshot has another serial number. A volume that was
// rolled back in place keeps both.
type Identity map[string]string

// Differs is true only if both identities have an attribute, and disagree on it. Another kernel may report other attributes.
func (a Identity) Differs(b Identity) bool {
	for name, value := range a {
		if other, known := b[name]; known && other != value {
			return true
		}
	}
	return false
}
