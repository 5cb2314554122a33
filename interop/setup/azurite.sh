# SPDX-License-Identifier: Apache-2.0
# Microsoft's emulator of Azure Blob Storage. Its newest releases need Node.js 22.
node azurite "$cache/azurite" azurite/blob.js
