// SPDX-License-Identifier: Apache-2.0

package storage

// ioLock is a lock that is held while its owner waits for the disk. It is a channel, because the time of
// testing/synctest stands still while a goroutine waits for a mutex.
type ioLock chan struct{}

func newIOLock() ioLock { return make(ioLock, 1) }

func (l ioLock) lock()   { l <- struct{}{} }
func (l ioLock) unlock() { <-l }

func (l ioLock) tryLock() bool {
	select {
	case l <- struct{}{}:
		return true
	default:
		return false
	}
}
