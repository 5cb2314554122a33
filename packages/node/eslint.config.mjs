// SPDX-License-Identifier: Apache-2.0
import { defineConfig } from "eslint/config";
import tseslint from "typescript-eslint";

export default defineConfig(tseslint.configs.strictTypeChecked, tseslint.configs.stylisticTypeChecked, {
  languageOptions: { parserOptions: { projectService: true } },
  rules: {
    "max-len": ["error", 140],
    "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
  },
});
