// SPDX-License-Identifier: Apache-2.0

package java

// accessOptions returns the options that let the child's libraries load native code and use sun.misc.Unsafe, as Kafka's codecs
// and many plug-ins do. From release 24 on, Java warns of both. Those warnings would be reported as the cause when the child ends.
//
// An earlier Java gets no option, because Java refuses to start with one that it does not know.
func accessOptions(release int) []string {
	if release < 24 {
		return nil
	}
	return []string{"--enable-native-access=ALL-UNNAMED", "--sun-misc-unsafe-memory-access=allow"}
}
