// Helpers for the DOM. What users have written is only ever set as text.
import type { Stop } from "dovetail";

export function element<T extends HTMLElement>(
  selector: string,
  within: ParentNode = document,
): T {
  const found = within.querySelector<T>(selector);
  if (found === null) throw new Error(`the page has no ${selector}`);
  return found;
}

export function fromTemplate(selector: string): HTMLElement {
  const { content } = element<HTMLTemplateElement>(selector);
  return element("*", content).cloneNode(true) as HTMLElement;
}

/** Keys and members hold a user's name in percent-encoding. */
export function nameOf(user: string): string {
  const name = new URLSearchParams(`n=${user}`).get("n") ?? user;
  return name.charAt(0).toUpperCase() + name.slice(1);
}

export function showAvatar(avatar: HTMLElement, user: string): HTMLElement {
  const hue = Array.from(user).reduce((sum, it) => sum + it.charCodeAt(0), 0);
  avatar.textContent = Array.from(nameOf(user))[0] ?? "";
  avatar.title = nameOf(user);
  avatar.style.setProperty("--hue", String((hue * 139) % 360));
  return avatar;
}

/** Shows a problem until the user clicks it. */
export function report(error: unknown): void {
  const line = element("#error");
  line.textContent = error instanceof Error ? error.message : String(error);
  line.hidden = false;
  line.onclick = () => (line.hidden = true);
}

export function onClick(control: HTMLElement, action: () => unknown): void {
  control.onclick = () => void Promise.resolve(action()).catch(report);
}

export interface Row<T> {
  node: HTMLElement;
  update?: (value: T) => void;
  stops?: Stop[];
}

/** The children of an element. Those that stay keep their focus. */
export class Rows<T> {
  readonly #rows = new Map<string, Row<T>>();

  constructor(
    private readonly parent: HTMLElement,
    private readonly keyOf: (value: T) => string,
    private readonly create: (value: T) => Row<T>,
  ) {}

  readonly show = (values: T[]): void => {
    const keys = new Set(values.map(this.keyOf));
    for (const [key, { node, stops = [] }] of this.#rows) {
      if (keys.has(key)) continue;
      this.#rows.delete(key);
      node.remove();
      for (const stop of stops) stop();
    }
    values.forEach((value, index) => {
      const row = this.#rows.get(this.keyOf(value)) ?? this.create(value);
      this.#rows.set(this.keyOf(value), row);
      row.update?.(value);
      const occupant = this.parent.children.item(index);
      if (occupant !== row.node) this.parent.insertBefore(row.node, occupant);
    });
  };

  readonly clear = (): void => this.show([]);
}
