// SPDX-License-Identifier: Apache-2.0

package plan

import (
	"iter"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/broker/meta"
)

// clusterName is the name of the only resource of type cluster.
const clusterName = "kafka-cluster"

// Codes of ACLs that kmsg has no name for.
const lastOperation = 15 // TWO_PHASE_COMMIT

// CheckACLs tells whether requests about ACLs are served at all.
func CheckACLs(authorizer bool, refusal string) error {
	if !authorizer {
		return fail(kerr.SecurityDisabled, "%s", refusal)
	}
	return nil
}

const noAuthorizer = "No Authorizer is configured."

// CreateACLs decides on a CreateAcls request. Entries are independent of each other, and one that
// exists already is a success.
func CreateACLs(img *meta.Image, req *kmsg.CreateACLsRequest, env Env) ([]meta.Record, *kmsg.CreateACLsResponse, error) {
	if err := CheckACLs(env.Authorizer, noAuthorizer); err != nil {
		return nil, nil, err
	}
	resp := req.ResponseKind().(*kmsg.CreateACLsResponse)
	var records []meta.Record
	made := map[meta.ACL]bool{}
	for _, c := range req.Creations {
		a := meta.ACL{Resource: int8(c.ResourceType), Pattern: int8(c.ResourcePatternType), Name: c.ResourceName,
			Principal: c.Principal, Host: c.Host, Operation: int8(c.Operation), Permission: int8(c.PermissionType)}
		err := checkACL(a)
		if err == nil && !img.HasACL(a) && !made[a] {
			made[a] = true
			records = append(records, meta.ACLRecord{ACL: a})
		}
		r := kmsg.NewCreateACLsResponseResult()
		r.ErrorCode, r.ErrorMessage = answer(err)
		if err == nil {
			r.ErrorMessage = new(string) // as Kafka
		}
		resp.Results = append(resp.Results, r)
	}
	if len(records) > maxRecords {
		return nil, nil, fail(kerr.PolicyViolation, "Unable to perform excessively large batch operation.")
	}
	return records, resp, nil
}

// checkACL checks an entry that is to be created.
//
// Differs from Kafka: ANY as a type, operation or permission and MATCH as a pattern refuse only this
// entry, with INVALID_REQUEST. Kafka refuses the whole request with UNKNOWN_SERVER_ERROR. Also, ranges of
// addresses do not depend on metadata.version.
func checkACL(a meta.ACL) error {
	refuse := func(format string, args ...any) error { return fail(kerr.InvalidRequest, format, args...) }
	resource, operation := kmsg.ACLResourceType(a.Resource), kmsg.ACLOperation(a.Operation)
	switch {
	case resource == kmsg.ACLResourceTypeCluster && a.Name != clusterName:
		return refuse("The only valid name for the CLUSTER resource is %s", clusterName)
	case a.Name == "":
		return refuse("Invalid empty resource name")
	case resource == kmsg.ACLResourceTypeAny:
		return refuse("Invalid resourceType ANY")
	case resource < kmsg.ACLResourceTypeTopic || resource > kmsg.ACLResourceTypeUser:
		return refuse("Invalid resourceType UNKNOWN")
	}

	switch kmsg.ACLResourcePatternType(a.Pattern) {
	case kmsg.ACLResourcePatternTypeLiteral, kmsg.ACLResourcePatternTypePrefixed:
	case kmsg.ACLResourcePatternTypeAny:
		return refuse("Invalid patternType ANY")
	case kmsg.ACLResourcePatternTypeMatch:
		return refuse("Invalid patternType MATCH")
	default:
		return refuse("Invalid patternType UNKNOWN")
	}

	switch {
	case operation == kmsg.ACLOperationAny:
		return refuse("Invalid operation ANY")
	case operation < kmsg.ACLOperationAll || operation > lastOperation:
		return refuse("Invalid operation UNKNOWN")
	}

	switch kmsg.ACLPermissionType(a.Permission) {
	case kmsg.ACLPermissionTypeDeny, kmsg.ACLPermissionTypeAllow:
	case kmsg.ACLPermissionTypeAny:
		return refuse("Invalid permissionType ANY")
	default:
		return refuse("Invalid permissionType UNKNOWN")
	}

	if !strings.Contains(a.Principal, ":") {
		return refuse("Could not parse principal from `%s` (no colon is present separating the principal type from the principal name)", a.Principal)
	}
	if a.Host == "" {
		return refuse("Host pattern cannot be null or empty")
	}
	if _, err := netip.ParsePrefix(a.Host); err != nil && strings.Contains(a.Host, "/") {
		return refuse("Invalid CIDR notation '%s': %s", a.Host, whyNoRange(a.Host))
	}
	return nil
}

// whyNoRange is Kafka's text on what is wrong with a range of addresses.
func whyNoRange(host string) string {
	at, bits, _ := strings.Cut(host, "/")
	addr, err := netip.ParseAddr(at)
	_, noNumber := strconv.ParseUint(bits, 10, 8)
	switch {
	case err == nil && noNumber == nil && addr.Is4():
		return "Value [" + bits + "] not in range [0,32]"
	case strings.Contains(host, ":"):
		return "Could not parse [" + host + "] - prefix length must be between 0 and 128"
	}
	return "Could not parse [" + host + "]"
}

// DeleteACLs decides on a DeleteAcls request, whose filters are independent of each other.
func DeleteACLs(img *meta.Image, req *kmsg.DeleteACLsRequest, env Env) ([]meta.Record, *kmsg.DeleteACLsResponse, error) {
	if err := CheckACLs(env.Authorizer, noAuthorizer); err != nil {
		return nil, nil, err
	}

	resp := req.ResponseKind().(*kmsg.DeleteACLsResponse)
	var records []meta.Record
	gone := map[meta.ACL]bool{}
	for _, f := range req.Filters {
		filter := ACLFilter{
			Resource:   f.ResourceType,
			Pattern:    f.ResourcePatternType,
			Name:       f.ResourceName,
			Principal:  f.Principal,
			Host:       f.Host,
			Operation:  f.Operation,
			Permission: f.PermissionType,
		}

		r := kmsg.NewDeleteACLsResponseResult()
		err := filter.Check()
		r.ErrorCode, r.ErrorMessage = answer(err)

		for a := range filter.candidates(img) {
			if err != nil || !filter.Matches(a) {
				continue
			}
			if !gone[a] {
				gone[a] = true
				records = append(records, meta.RemoveACLRecord{ACL: a})
			}
			// The whole request fails: that only some were removed would easily be missed. The bound is
			// also one on the response.
			if len(records) > maxRecords {
				return nil, nil, fail(kerr.InvalidRequest, "Cannot remove more than %d acls in a single delete operation.", maxRecords)
			}

			m := kmsg.NewDeleteACLsResponseResultMatchingACL()
			m.ResourceType = kmsg.ACLResourceType(a.Resource)
			m.ResourcePatternType = kmsg.ACLResourcePatternType(a.Pattern)
			m.ResourceName = a.Name
			m.Principal = a.Principal
			m.Host = a.Host
			m.Operation = kmsg.ACLOperation(a.Operation)
			m.PermissionType = kmsg.ACLPermissionType(a.Permission)
			r.MatchingACLs = append(r.MatchingACLs, m)
		}
		resp.Results = append(resp.Results, r)
	}
	return records, resp, nil
}

// ACLFilter selects ACLs. Strings that are nil and numbers that are "any" match everything.
type ACLFilter struct {
	Resource   kmsg.ACLResourceType
	Pattern    kmsg.ACLResourcePatternType
	Name       *string
	Principal  *string
	Host       *string
	Operation  kmsg.ACLOperation
	Permission kmsg.ACLPermissionType
}

// Check refuses codes that Kafka does not have.
func (f ACLFilter) Check() error {
	switch {
	case f.Resource < kmsg.ACLResourceTypeAny || f.Resource > kmsg.ACLResourceTypeUser,
		f.Pattern < kmsg.ACLResourcePatternTypeAny || f.Pattern > kmsg.ACLResourcePatternTypePrefixed:
		return fail(kerr.InvalidRequest, "Unknown patternFilter.")
	case f.Operation < kmsg.ACLOperationAny || f.Operation > lastOperation,
		f.Permission < kmsg.ACLPermissionTypeAny || f.Permission > kmsg.ACLPermissionTypeAllow:
		return fail(kerr.InvalidRequest, "Unknown entryFilter.")
	}
	return nil
}

// candidates yields at least the entries that the filter selects, in their order. For a filter that
// names a resource it does not visit the others.
func (f ACLFilter) candidates(img *meta.Image) iter.Seq[meta.ACL] {
	if f.Name == nil || f.Pattern == kmsg.ACLResourcePatternTypeMatch {
		return img.ACLs()
	}
	var named []meta.ACL
	for resource := kmsg.ACLResourceTypeTopic; resource <= kmsg.ACLResourceTypeUser; resource++ {
		named = slices.AppendSeq(named, img.ACLsOf(int8(resource), int8(kmsg.ACLResourcePatternTypeLiteral), *f.Name))
		named = slices.AppendSeq(named, img.ACLsOf(int8(resource), int8(kmsg.ACLResourcePatternTypePrefixed), *f.Name))
	}
	return slices.Values(named)
}

// Matches tells whether the filter selects a.
func (f ACLFilter) Matches(a meta.ACL) bool {
	is := func(want *string, got string) bool { return want == nil || *want == got }
	return (f.Resource == kmsg.ACLResourceTypeAny || int8(f.Resource) == a.Resource) && f.matchesName(a) &&
		is(f.Principal, a.Principal) && is(f.Host, a.Host) &&
		(f.Operation == kmsg.ACLOperationAny || int8(f.Operation) == a.Operation) &&
		(f.Permission == kmsg.ACLPermissionTypeAny || int8(f.Permission) == a.Permission)
}

func (f ACLFilter) matchesName(a meta.ACL) bool {
	match := f.Pattern == kmsg.ACLResourcePatternTypeMatch
	switch {
	case !match && f.Pattern != kmsg.ACLResourcePatternTypeAny && int8(f.Pattern) != a.Pattern:
		return false
	case f.Name == nil:
		return true
	case !match:
		return *f.Name == a.Name
	case a.Pattern == int8(kmsg.ACLResourcePatternTypePrefixed):
		return strings.HasPrefix(*f.Name, a.Name)
	}
	return *f.Name == a.Name || a.Name == "*"
}
