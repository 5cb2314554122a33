// SPDX-License-Identifier: Apache-2.0

package schemas

import (
	"errors"
	"fmt"

	"gregor/internal/schema/registryclient"
	"gregor/internal/service/registry/subjects"
)

const (
	deleteSoftlyFirst = "First run the command without --permanent"
	deletePermanently = "To delete it permanently, add --permanent"
)

// remedies name the flags that help with a refusal. The registry's own messages speak of its REST API.
var remedies = map[subjects.Code]string{
	subjects.InvalidSchema: "If the schema uses an import, a type or a $ref from another file, register that file first, " +
		"and add --reference NAME=SUBJECT",
	subjects.SubjectSoftDeleted:    deletePermanently,
	subjects.VersionSoftDeleted:    deletePermanently,
	subjects.SubjectNotSoftDeleted: deleteSoftlyFirst,
	subjects.VersionNotSoftDeleted: deleteSoftlyFirst,
}

func withRemedy(err error) error {
	refusal, ok := errors.AsType[*registryclient.Error](err)
	if !ok || remedies[subjects.Code(refusal.Code)] == "" {
		return err
	}
	return fmt.Errorf("%w\n  %s", err, remedies[subjects.Code(refusal.Code)])
}
