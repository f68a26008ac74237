// Keys and values are bytes. As text they are UTF-8, in which each invalid byte
// stands as a lone surrogate from U+DC80 on, as in Python. That loses nothing.
import { InvalidArgument } from "./errors.js";

export type Data = string | Uint8Array;

const ESCAPE = 0xdc00;
const LONE_SURROGATE = /\p{Surrogate}/u;
const encoder = new TextEncoder();
const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Unlike `instanceof`, it accepts those of other realms, such as an iframe's. */
export function isBytes(value: unknown): value is Uint8Array {
  return (
    ArrayBuffer.isView(value) &&
    (value as Uint8Array)[Symbol.toStringTag] === "Uint8Array"
  );
}

/** For data that is kept: its owner may reuse a buffer. */
export function owned(data: Data): Data {
  return isBytes(data) ? new Uint8Array(data) : data;
}

export function toBytes(data: Data): Uint8Array {
  if (isBytes(data)) return data;
  if (typeof data !== "string") {
    throw new TypeError(
      `expected a string or a Uint8Array, not ${describe(data)}`,
    );
  }
  if (!LONE_SURROGATE.test(data)) return encoder.encode(data);
  const bytes: number[] = [];
  for (const character of data) {
    const escaped = character.charCodeAt(0) - ESCAPE;
    if (!LONE_SURROGATE.test(character)) {
      bytes.push(...encoder.encode(character));
    } else if (escaped >= 0x80 && escaped <= 0xff) {
      bytes.push(escaped);
    } else {
      throw new InvalidArgument("the text has half of a surrogate pair");
    }
  }
  return Uint8Array.from(bytes);
}

export function toText(bytes: Uint8Array): string {
  try {
    return decoder.decode(bytes);
  } catch {
    let text = "";
    let valid = 0; // from here on
    for (let at = 0; at < bytes.length;) {
      const length = characterLength(bytes, at);
      if (length === 0) {
        text += decoder.decode(bytes.subarray(valid, at));
        text += String.fromCharCode(ESCAPE + (bytes[at] ?? 0));
        valid = at + 1;
      }
      at += Math.max(length, 1);
    }
    return text + decoder.decode(bytes.subarray(valid));
  }
}

/** 0 if no valid character begins there (RFC 3629, section 4). */
function characterLength(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0;
  if (first < 0x80) return 1;
  if (first < 0xc2 || first > 0xf4) return 0;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  let least = first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80;
  let most = first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf;
  for (let i = 1; i < length; ++i, least = 0x80, most = 0xbf) {
    const next = bytes[at + i] ?? 0;
    if (next < least || next > most) return 0;
  }
  return length;
}

/** The kind of a value, for an error message. */
export function describe(value: unknown): string {
  if (value === null || value === undefined) return String(value);
  if (typeof value !== "object") return `a ${typeof value}`;
  const maker = (value as { constructor?: { name?: string } }).constructor;
  return `an instance of ${maker?.name ?? "Object"}`;
}
