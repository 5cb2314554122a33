// SPDX-License-Identifier: Apache-2.0
module shop {
    requires gregor.kafka;
}
