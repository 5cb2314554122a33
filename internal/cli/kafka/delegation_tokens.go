// SPDX-License-Identifier: Apache-2.0

package kafka

import (
	"context"
	"encoding/base64"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/cli/kafka/java"
	"gregor/internal/client"
)

// tokensTool is kafka-delegation-tokens. Source: DelegationTokenCommand.
type tokensTool struct {
	env              *Env
	to               kmsg.Requestor
	owners, renewers []string
}

func runDelegationTokens(ctx context.Context, e *Env, args []string) error {
	o := java.NewOptions("Creates, renews, expires and describes delegation tokens.")
	server := o.Text("bootstrap-server", "", "REQUIRED: host:port of a broker, or several with commas between.")
	config := o.Text("command-config", "", "REQUIRED: file of client properties with SASL credentials or a certificate.")
	create := o.Flag("create", "Create a token.")
	renew := o.Flag("renew", "Extend the time for which a token is valid.")
	expire := o.Flag("expire", "Set the time at which a token expires, or remove it.")
	describe := o.Flag("describe", "Show the tokens that the user may see.")
	owner := o.Text("owner-principal", "", "Owner of the new token, or owner or renewer of those to show, as User:name.").OptionalValue()
	renewer := o.Text("renewer-principal", "", "Who may renew the new token, as User:name; may be repeated.").OptionalValue()
	lifetime := o.Long("max-life-time-period", "", "Milliseconds after which the token cannot be renewed; -1: delegation.token.max.lifetime.ms.")
	renewal := o.Long("renew-time-period", "", "Milliseconds from now; -1: delegation.token.expiry.time.ms.")
	expiry := o.Long("expiry-time-period", "", "Milliseconds from now; -1 removes the token.")
	hmac := o.Text("hmac", "", "HMAC of the token, in base64.")

	if err := o.Start(e.Out, args); err != nil {
		return err
	}

	type action struct {
		flag              *java.Option
		required, invalid []*java.Option
	}
	actions := slices.DeleteFunc([]action{
		{create, []*java.Option{server, config, lifetime}, []*java.Option{hmac, renewal, expiry}},
		{renew, []*java.Option{server, config, hmac, renewal}, []*java.Option{renewer, lifetime, expiry, owner}},
		{expire, []*java.Option{server, config, hmac, expiry}, []*java.Option{lifetime, renewal, owner}},
		{describe, []*java.Option{server, config}, []*java.Option{renewal, lifetime, hmac, expiry}},
	}, func(a action) bool { return !a.flag.Given })
	if len(actions) != 1 {
		return o.Usage("Command must include exactly one action: --create, --renew, --expire or --describe")
	}
	if err := o.Require(actions[0].required...); err != nil {
		return err
	}
	if err := o.Exclude(actions[0].flag, actions[0].invalid...); err != nil {
		return err
	}

	if err := o.CheckRepeats(owner, renewer); err != nil {
		return err
	}
	for _, principals := range [][]string{owner.Values, renewer.Values} {
		for i, p := range principals {
			principals[i] = strings.TrimSpace(p)
			if !strings.Contains(p, ":") {
				return java.Failf("expected a string in format principalType:principalName but got %s", p)
			}
		}
	}

	_, cl, err := connect(e, config.Value(), server.Value())
	if err != nil {
		return err
	}
	defer cl.Close()
	t := tokensTool{env: e, to: cl, owners: owner.Values, renewers: renewer.Values}
	switch {
	case create.Given:
		return t.create(ctx, lifetime.Int())
	case renew.Given:
		return t.setExpiry(ctx, "renew", hmac.Value(), renewal.Int(), t.renew)
	case expire.Given:
		return t.setExpiry(ctx, "expire", hmac.Value(), expiry.Int(), t.expire)
	}
	return t.describe(ctx)
}

type tokenDetail = kmsg.DescribeDelegationTokenResponseTokenDetail

func (t tokensTool) create(ctx context.Context, lifetime int64) error {
	t.env.printf("Calling create token operation with renewers :%s , max-life-time-period :%d\n", java.List(t.renewers), lifetime)
	req := &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: lifetime}
	var renewers []kmsg.DescribeDelegationTokenResponseTokenDetailRenewer
	for _, p := range t.renewers {
		kind, name, _ := strings.Cut(p, ":")
		r := kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: kind, PrincipalName: name}
		req.Renewers = append(req.Renewers, r)
		renewers = append(renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer(r))
	}
	if len(t.owners) > 0 {
		kind, name, _ := strings.Cut(t.owners[0], ":")
		req.OwnerPrincipalType, req.OwnerPrincipalName = &kind, &name
	}
	r, err := req.RequestWith(ctx, t.to)
	if err == nil {
		err = client.CodeError(r.ErrorCode, nil)
	}
	if err != nil {
		return java.Failf("%s", java.ExceptionText(err))
	}
	t.env.println("Created delegation token with tokenId : " + r.TokenID)
	t.print([]tokenDetail{{TokenID: r.TokenID, HMAC: r.HMAC, PrincipalType: r.PrincipalType, PrincipalName: r.PrincipalName,
		TokenRequesterPrincipalType: r.TokenRequesterPrincipalType, TokenRequesterPrincipalName: r.TokenRequesterPrincipalName,
		Renewers: renewers, IssueTimestamp: r.IssueTimestamp, ExpiryTimestamp: r.ExpiryTimestamp, MaxTimestamp: r.MaxTimestamp}})
	return nil
}

func (t tokensTool) setExpiry(
	ctx context.Context, verb, hmac string, period int64, send func(context.Context, []byte, int64) (int64, error),
) error {
	t.env.printf("Calling %s token operation with hmac :%s , %s-time-period :%d\n", verb, hmac, verb, period)
	mac, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(hmac, "="))
	if err != nil {
		return java.Failf("--hmac: %s", err)
	}
	expires, err := send(ctx, mac, period)
	if err != nil {
		return java.Failf("%s", java.ExceptionText(err))
	}
	t.env.printf("Completed %s operation. New expiry date : %s", verb, tokenDate(expires))
	return nil
}

func (t tokensTool) renew(ctx context.Context, mac []byte, period int64) (int64, error) {
	r, err := (&kmsg.RenewDelegationTokenRequest{HMAC: mac, RenewTimeMillis: period}).RequestWith(ctx, t.to)
	if err != nil {
		return 0, err
	}
	return r.ExpiryTimestamp, client.CodeError(r.ErrorCode, nil)
}

func (t tokensTool) expire(ctx context.Context, mac []byte, period int64) (int64, error) {
	r, err := (&kmsg.ExpireDelegationTokenRequest{HMAC: mac, ExpiryPeriodMillis: period}).RequestWith(ctx, t.to)
	if err != nil {
		return 0, err
	}
	return r.ExpiryTimestamp, client.CodeError(r.ErrorCode, nil)
}

// Differs from Kafka: without owners, all tokens that the user may see are shown, as the help of Kafka's
// tool says. That sends an empty list of owners, and shows none.
func (t tokensTool) describe(ctx context.Context) error {
	if len(t.owners) == 0 {
		t.env.println("Calling describe token operation for current user.")
	} else {
		t.env.println("Calling describe token operation for owners: " + java.List(t.owners))
	}
	req := kmsg.NewPtrDescribeDelegationTokenRequest()
	for _, p := range t.owners {
		kind, name, _ := strings.Cut(p, ":")
		req.Owners = append(req.Owners, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: kind, PrincipalName: name})
	}
	r, err := req.RequestWith(ctx, t.to)
	if err == nil {
		err = client.CodeError(r.ErrorCode, nil)
	}
	if err != nil {
		return java.Failf("%s", java.ExceptionText(err))
	}
	t.env.printf("Total number of tokens : %d", len(r.TokenDetails))
	t.print(r.TokenDetails)
	return nil
}

func (t tokensTool) print(tokens []tokenDetail) {
	const row = "\n%-15s %-30s %-15s %-15s %-25s %-15s %-15s %-15s\n"
	t.env.printf(row, "TOKENID", "HMAC", "OWNER", "REQUESTER", "RENEWERS", "ISSUEDATE", "EXPIRYDATE", "MAXDATE")
	for _, d := range tokens {
		var renewers []string
		for _, r := range d.Renewers {
			renewers = append(renewers, r.PrincipalType+":"+r.PrincipalName)
		}
		t.env.printf(row, d.TokenID, base64.StdEncoding.EncodeToString(d.HMAC), d.PrincipalType+":"+d.PrincipalName,
			d.TokenRequesterPrincipalType+":"+d.TokenRequesterPrincipalName, java.List(renewers),
			tokenDate(d.IssueTimestamp), tokenDate(d.ExpiryTimestamp), tokenDate(d.MaxTimestamp))
	}
}

func tokenDate(ms int64) string { return time.UnixMilli(ms).Format("2006-01-02T15:04") }
