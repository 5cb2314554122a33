// SPDX-License-Identifier: Apache-2.0

package iceberg

import "gregor/connect"

// HandlesUnsigned implements convert.UnsignedSink. A uint64 has a decimal column.
func (*task) HandlesUnsigned(*connect.Record, bool) bool { return true }
