// SPDX-License-Identifier: Apache-2.0
// Runs only the blob service of Azurite, with the arguments of azurite-blob.
require("azurite/dist/src/blob/main.js");
