// SPDX-License-Identifier: Apache-2.0

package audit

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// list joins the texts of items, as far as a record has room for them.
func list[T any](items []T, text func(T) string) string {
	var b strings.Builder
	for i := 0; i < len(items) && b.Len() <= maxDetail; i++ {
		if i > 0 {
			b.WriteString(", ")
		}
		b.WriteString(cut(text(items[i]), maxName))
	}
	return b.String()
}

// words turns a constant of the protocol, as TRANSACTIONAL_ID, into words in lower case.
func words(constant fmt.Stringer) string {
	return strings.ReplaceAll(strings.ToLower(constant.String()), "_", " ")
}

func orElse(s *string, null string) string {
	if s == nil {
		return null
	}
	return *s
}

func aclText(permission kmsg.ACLPermissionType, principal, host string, op kmsg.ACLOperation, pattern kmsg.ACLResourcePatternType) string {
	return fmt.Sprintf("%s %s from %s to %s (%s)", words(permission), principal, host, words(op), words(pattern))
}

// quotaEntity returns the same text for the entity in a request and in its response.
func quotaEntity[E kmsg.AlterClientQuotasRequestEntryEntity | kmsg.AlterClientQuotasResponseEntryEntity](entity []E) string {
	var parts []string
	for _, e := range entity {
		part := kmsg.AlterClientQuotasRequestEntryEntity(e)
		parts = append(parts, part.Type+"="+orElse(part.Name, "<default>"))
	}
	slices.Sort(parts)
	return strings.Join(slices.Compact(parts), ",")
}
