# SPDX-License-Identifier: Apache-2.0
# MirrorMaker 2.
jars java/mirror "$cache/java-mirror"
