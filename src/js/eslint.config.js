import js from "@eslint/js";
import typescript from "typescript-eslint";

export default [
  js.configs.recommended,
  ...typescript.configs.recommendedTypeChecked.map((config) => ({
    ...config,
    files: ["**/*.ts"],
  })),
  {
    files: ["**/*.ts"],
    languageOptions: { parserOptions: { projectService: true } },
  },
  {
    languageOptions: {
      globals: { AbortSignal: "readonly", AbortController: "readonly" },
    },
  },
  { rules: { eqeqeq: "error" } },
];
