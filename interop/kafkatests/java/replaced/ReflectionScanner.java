// SPDX-License-Identifier: Apache-2.0

package org.apache.kafka.connect.runtime.isolation;

/** Each Connect worker would search all jars for plug-ins, which takes seconds. The plug-ins of the tests are declared as services. */
public class ReflectionScanner extends ServiceLoaderScanner { }
