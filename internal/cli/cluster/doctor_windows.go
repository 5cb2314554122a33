// SPDX-License-Identifier: Apache-2.0

//go:build windows

package cluster

import "golang.org/x/sys/windows"

func fileLimit() Finding {
	return Finding{Check: "file limit", State: stateOK, Found: "Windows sets none"}
}

func diskSpace(dir string) Finding {
	var free, size, total uint64
	path, err := windows.UTF16PtrFromString(dir)
	if err == nil {
		err = windows.GetDiskFreeSpaceEx(path, &free, &size, &total)
	}
	if err != nil {
		return Finding{Check: "disk of " + dir, State: stateProblem, Found: err.Error(), Do: "is this the server's log.dirs?"}
	}
	return diskFinding("disk of "+dir, free, size)
}
