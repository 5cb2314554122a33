// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"errors"
	"fmt"
)

// source is where the keys for AWS come from.
type source int

const (
	fromEnvironment source = iota + 1
	fromProfile
	// fromMachine is the role of the service account, the container or the instance.
	fromMachine
)

// machineUse says when the machine's role is used. A metadata service is asked only if a setting or a profile says so.
type machineUse int

const (
	machineNever machineUse = iota
	machineLast
	machineFirst
)

// ErrNoKeys means that neither the environment nor a profile has keys.
var ErrNoKeys = errors.New("there are no AWS keys in the environment or in ~/.aws/credentials")

// offers is what the environment and the files of the process have.
type offers struct {
	environmentHasKeys bool
	profile            profileFacts
}

// profileFacts describes the profile that AWS_PROFILE names, or else the default one.
type profileFacts struct {
	name    string
	isNamed bool
	// missing is set if no file has the profile.
	missing bool
	// invalid says why the profile cannot be used, and unreadable why a file that may have a part of it was left out.
	invalid, unreadable error
	// hasRole is set if it, or a profile that it builds on, has role_arn.
	hasRole bool
	// base is where its first keys come from, or 0 if it does not say.
	base source
}

// choose returns the source of the keys. It never goes on to another source when a profile's role cannot be assumed, because
// the requests would then be made with other rights than the operator has meant.
//
// As in AWS's libraries, keys in the environment win over a profile, and so does the machine's role if a setting asks for it.
// The exception is a profile whose role builds on just that source, since it could never be used otherwise.
func choose(o offers, machine machineUse) (source, error) {
	p := o.profile
	var first source
	switch {
	case machine == machineFirst:
		first = fromMachine
	case o.environmentHasKeys:
		first = fromEnvironment
	}

	switch {
	case first != 0 && !p.buildsOn(first):
		return first, nil
	case p.missing && p.unreadable == nil && machine == machineLast:
		return fromMachine, nil
	case p.isNamed || p.hasRole || p.invalid != nil || p.base != 0:
		return chooseProfile(p, machine)
	}
	return lastResort(machine)
}

// buildsOn tells whether the profile's role is to be assumed with the keys of a source. The default profile of a machine is
// often that of its administrators, so it does not overrule a setting.
func (p profileFacts) buildsOn(first source) bool {
	if first == fromMachine {
		return p.hasRole && p.isNamed && (p.base == fromMachine || p.base == 0)
	}
	return p.hasRole && p.base == first
}

// whyUnused returns what an operator must hear about a profile when the keys come from elsewhere, or "".
func (p profileFacts) whyUnused(from source) string {
	switch {
	case from == fromProfile:
	case p.hasRole && from == fromEnvironment:
		return "its role is not assumed, because AWS_ACCESS_KEY_ID comes first"
	case p.hasRole:
		return "its role is not assumed, because a setting asks for the role of the machine"
	case !p.isNamed:
	case p.invalid != nil || p.unreadable != nil:
		return errors.Join(p.invalid, p.unreadable).Error()
	case p.missing:
		return notInFiles
	}
	return ""
}

const notInFiles = "it is neither in ~/.aws/config nor in ~/.aws/credentials"

func chooseProfile(p profileFacts, machine machineUse) (source, error) {
	problem := errors.Join(p.invalid, p.unreadable)
	switch {
	case problem != nil:
	case p.missing:
		problem = errors.New(notInFiles)
	case p.base == 0 && !p.hasRole:
		return lastResort(machine)
	case p.base == 0 && machine == machineNever:
		problem = errors.New("its role_arn needs source_profile, credential_source or web_identity_token_file")
	default:
		return fromProfile, nil
	}
	return 0, fmt.Errorf("the AWS profile %s: %w", p.name, problem)
}

func lastResort(machine machineUse) (source, error) {
	if machine == machineNever {
		return 0, ErrNoKeys
	}
	return fromMachine, nil
}
