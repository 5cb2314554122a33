// SPDX-License-Identifier: Apache-2.0

package rights

import "github.com/twmb/franz-go/pkg/kmsg"

// TokenKey is the setting that the rows about delegation tokens need.
const TokenKey = "delegation.token.secret.key=of the test"

// tokenRequest asks for a token for another user.
func tokenRequest(owner string) *kmsg.CreateDelegationTokenRequest {
	return &kmsg.CreateDelegationTokenRequest{OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner}
}

func addTokenRequests(out map[string]func() kmsg.Request) {
	for name, req := range map[string]kmsg.Request{
		"CreateDelegationToken":       &kmsg.CreateDelegationTokenRequest{},
		"CreateDelegationToken other": tokenRequest("x-bob"),
		"CreateDelegationToken group": &kmsg.CreateDelegationTokenRequest{
			Renewers: []kmsg.CreateDelegationTokenRequestRenewer{{PrincipalType: "Group", PrincipalName: "g"}},
		},
		"RenewDelegationToken":         &kmsg.RenewDelegationTokenRequest{HMAC: []byte("unknown")},
		"ExpireDelegationToken":        &kmsg.ExpireDelegationTokenRequest{HMAC: []byte("unknown")},
		"DescribeDelegationToken":      &kmsg.DescribeDelegationTokenRequest{},
		"DescribeDelegationToken none": &kmsg.DescribeDelegationTokenRequest{Owners: []kmsg.DescribeDelegationTokenRequestOwner{}},
	} {
		out[name] = func() kmsg.Request { return req }
	}
}
