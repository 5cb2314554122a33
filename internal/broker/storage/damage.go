// SPDX-License-Identifier: Apache-2.0

package storage

// reportDamage reports damage, each place once.
func (l *Log) reportDamage(c *CorruptError) {
	place := damagedPlace{c.Path, c.Pos}
	l.reportedMu.Lock()
	known := l.reported[place]
	if l.reported == nil {
		l.reported = map[damagedPlace]bool{}
	}
	l.reported[place] = true
	l.reportedMu.Unlock()
	if !known {
		l.dir.cfg.Events.corrupt(l.name, c)
	}
}

type damagedPlace struct {
	path string
	pos  int64
}

// Damaged tells whether damage was found that may still be there.
func (l *Log) Damaged() bool {
	l.reportedMu.Lock()
	defer l.reportedMu.Unlock()
	return len(l.reported) > 0
}

func (l *Log) damagedFiles() map[string]bool {
	l.reportedMu.Lock()
	defer l.reportedMu.Unlock()
	paths := map[string]bool{}
	for place := range l.reported {
		paths[place.path] = true
	}
	return paths
}

// forgetDamage lets damage of a file be reported again, because the file was replaced.
func (l *Log) forgetDamage(path string) {
	l.reportedMu.Lock()
	defer l.reportedMu.Unlock()
	for place := range l.reported {
		if place.path == path {
			delete(l.reported, place)
		}
	}
}
