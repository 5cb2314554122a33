// SPDX-License-Identifier: Apache-2.0

package container

// FinalDir is where a start writes the broker's server.properties, as apache/kafka does.
const FinalDir = "/opt/kafka/config"

// SpareDir replaces FinalDir if the image is read-only or belongs to another user. Engines let every user write /dev/shm
// even then. The host name keeps containers apart that share this directory.
func SpareDir(hostname string) string { return "/dev/shm/gregor-" + hostname }

// WarningFile is the name of a file beside the server.properties. It contains Settings.VolumeWarning for gregor doctor.
const WarningFile = "volume-warning.txt"
