// The forms have no checks of their own. The edge checks each write against the
// cluster's schema, also offline, and its error names the field.
import { InvalidArgument } from "dovetail";

import { element, report } from "./page.js";

function showMistake(input: HTMLInputElement, text: string): void {
  input.setAttribute("aria-invalid", String(text !== ""));
  element(`#${input.getAttribute("aria-describedby") ?? ""}`).textContent =
    text;
  if (text !== "") input.focus();
}

/** Each input is named after its member, and has its advice in `data-advice`. */
export function onSubmit(
  form: HTMLFormElement,
  save: (field: (name: string) => string) => Promise<unknown>,
): void {
  const inputs = Array.from(form.querySelectorAll("input"));
  const clearMistakes = (): void => {
    for (const input of inputs) showMistake(input, "");
  };
  form.oninput = clearMistakes;
  form.onsubmit = (event) => {
    event.preventDefault();
    clearMistakes();
    const typed = new Map(inputs.map((it) => [it.name, it.value]));
    // At once, because the user may already be typing the next entry.
    form.reset();
    inputs[0]?.focus();
    save((name) => typed.get(name)?.trim() ?? "").catch((error: unknown) => {
      if (inputs.every((it) => it.value === it.defaultValue))
        for (const it of inputs) it.value = typed.get(it.name) ?? "";
      const pointer = error instanceof InvalidArgument ? error.pointer : "";
      const input = inputs.find((it) => `/${it.name}` === pointer);
      if (input === undefined) report(error);
      else showMistake(input, input.dataset.advice ?? "");
    });
  };
}
