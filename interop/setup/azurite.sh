# SPDX-License-Identifier: Apache-2.0
# Microsoft's emulator of Azure Blob Storage.
node azurite "$cache/azurite" azurite/blob.js
