import js from "@eslint/js";
import typescript from "typescript-eslint";

// Of JavaScript files; TypeScript checks its own.
const globals = (names) => ({
  globals: Object.fromEntries(
    names.split(/\s+/).map((name) => [name, "readonly"]),
  ),
});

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
    languageOptions: globals(`AbortController AbortSignal caches clearTimeout
      console crypto document fetch IDBDatabase IDBKeyRange indexedDB navigator
      performance Response self setTimeout TextEncoder URL URLSearchParams
      WebSocket`),
  },
  { files: ["tests/redis/*.js"], languageOptions: globals("process require") },
  { rules: { eqeqeq: "error" } },
  {
    files: ["src/console/page/*.js"],
    languageOptions: globals(`addEventListener getComputedStyle history location
      matchMedia sessionStorage TextDecoder window`),
    rules: {
      // The console shows users' data, which must never be parsed as HTML.
      "no-restricted-properties": [
        "error",
        { property: "innerHTML" },
        { property: "outerHTML" },
        { property: "insertAdjacentHTML" },
      ],
    },
  },
];
