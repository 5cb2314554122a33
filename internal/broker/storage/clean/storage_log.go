// SPDX-License-Identifier: Apache-2.0

package clean

import (
	"fmt"
	"math"
	"time"

	"gregor/internal/broker/storage"
)

// WrapLog returns l as the Log of this package. Two results for the same log are equal.
func WrapLog(l *storage.Log) Log { return storageLog{l} }

type storageLog struct{ *storage.Log }

func (s storageLog) DirPath() string { return s.Dir().Path() }

func (s storageLog) KeepTombstonesFrom() int64 { return math.MaxInt64 }

func (s storageLog) LastRecord(producerID int64) (LastRecord, bool) {
	epoch, last, known := s.LastOffsetOf(producerID)
	return LastRecord{last, epoch}, known
}

func (s storageLog) NewCleaned(base int64) (Output, error) {
	c, err := s.Log.NewCleaned(base)
	if err != nil {
		return nil, err
	}
	return output{c}, nil
}

func (s storageLog) Replace(old []int64, out Output) error {
	o, ok := out.(output)
	if !ok {
		return fmt.Errorf("clean: a segment of another log: %T", out)
	}
	return s.Log.Replace(old, o.Cleaned)
}

type output struct{ *storage.Cleaned }

// SetModified does nothing: a segment's age is its largest timestamp, which the log determines itself.
func (output) SetModified(time.Time) {}
