import js from "@eslint/js";
import typescript from "typescript-eslint";

// Of JavaScript files; TypeScript checks its own.
const GLOBALS =
  `AbortController AbortSignal caches console crypto document fetch
  IDBDatabase IDBKeyRange indexedDB navigator performance Response self setTimeout
  clearTimeout TextEncoder URL URLSearchParams WebSocket`.split(/\s+/);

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
      globals: Object.fromEntries(GLOBALS.map((name) => [name, "readonly"])),
    },
  },
  { rules: { eqeqeq: "error" } },
];
