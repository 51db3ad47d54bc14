import eslint from "@eslint/js";
import { defineConfig } from "eslint/config";
import globals from "globals";
import typescript from "typescript-eslint";

export default defineConfig(
  { ignores: ["dist"] },
  eslint.configs.recommended,
  typescript.configs.strict,
  // Programs and tests that Node.js runs as they are.
  {
    files: ["**/*.cjs", "**/*.mjs"],
    languageOptions: { globals: globals.node },
    rules: { "@typescript-eslint/no-require-imports": "off" },
  },
  // What runs in a browser. The test of a page holds functions of both kinds.
  { files: ["**/page/*.js", "**/page.cjs"], languageOptions: { globals: { ...globals.browser, axe: "readonly" } } },
);
