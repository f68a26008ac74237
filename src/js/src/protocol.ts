// The bytes that are exchanged with the module; see src/js/wasm/protocol.h.
import { errorOf, type Status } from "./errors.js";
import { toBytes, toText, type Data } from "./text.js";

export const enum Input {
  Record,
  Request,
  Cancel,
  Connected,
  Received,
  Closed,
  Room,
  Token,
}

export const enum Event {
  Commit,
  SnapshotBegins,
  SnapshotEnds,
  Reply,
  Dial,
  Send,
  Close,
  WakeIn,
  NeedToken,
}

export class Writer {
  #bytes = new Uint8Array(64);
  #size = 0;

  /** Also for a flag, or a byte below 128. */
  number(value: number | boolean): this {
    this.#reserve(8);
    let rest = Number(value);
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) {
      this.#bytes[this.#size++] = (rest % 0x80) | 0x80;
    }
    this.#bytes[this.#size++] = rest;
    return this;
  }

  signed(value: bigint): this {
    this.#reserve(8);
    if (value !== 0n) {
      new DataView(this.#bytes.buffer).setBigInt64(this.#size, value);
    }
    this.#size += 8;
    return this;
  }

  data(data: Data): this {
    if (data === "") return this.number(0);
    const bytes = toBytes(data);
    return this.number(bytes.length).raw(bytes);
  }

  raw(bytes: Uint8Array): this {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#size);
    this.#size += bytes.length;
    return this;
  }

  list<T>(items: readonly T[], write: (item: T) => unknown): this {
    this.number(items.length);
    for (const item of items) write(item);
    return this;
  }

  get bytes(): Uint8Array {
    return this.#bytes.subarray(0, this.#size);
  }

  #reserve(more: number): void {
    if (this.#size + more <= this.#bytes.length) return;
    const larger = new Uint8Array(2 * this.#size + more + 64);
    larger.set(this.bytes);
    this.#bytes = larger;
  }
}

export class Reader<Memory extends ArrayBufferLike = ArrayBufferLike> {
  readonly #bytes: Uint8Array<Memory>;
  #at = 0;

  constructor(bytes: Uint8Array<Memory>) {
    this.#bytes = bytes;
  }

  get isAtEnd(): boolean {
    return this.#at >= this.#bytes.length;
  }

  byte(): number {
    return this.#bytes[this.#at++] ?? 0;
  }

  number(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 0x80) {
      const byte = this.byte();
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  flag(): boolean {
    return this.number() !== 0;
  }

  signed(): bigint {
    const { buffer, byteOffset } = this.#take(8);
    return new DataView(buffer).getBigInt64(byteOffset);
  }

  /** A view, not a copy. */
  bytes(): Uint8Array<Memory> {
    return this.#take(this.number());
  }

  text(): string {
    const bytes = this.bytes();
    return bytes.length === 0 ? "" : toText(bytes);
  }

  list<T>(read: () => T): T[] {
    const items: T[] = [];
    for (let left = this.number(); left > 0; --left) items.push(read());
    return items;
  }

  #take(size: number): Uint8Array<Memory> {
    return this.#bytes.subarray(this.#at, (this.#at += size));
  }
}

export function request(method: string): Writer {
  return new Writer().data(method);
}

/** As dovetail_value in the C API. */
export interface View {
  readonly type: number;
  readonly present: boolean;
  readonly flag: boolean;
  readonly number: bigint;
  readonly values: Uint8Array[];
  readonly fields: { name: string; type: number; view: View }[];
}

/** As dovetail_reply. */
export interface Reply extends Status {
  readonly more: boolean;
  readonly complete: boolean;
  readonly changed: boolean;
  readonly fsynced: boolean;
  readonly replicas: number;
  readonly fallbackNodes: number;
  readonly expiresMs: number;
  readonly token: Uint8Array;
  readonly cursor: string;
  readonly candidates: number;
  readonly unreadable: View;
  readonly view: View;
  /** All of it, to pass on to another tab. */
  readonly bytes: Uint8Array;
}

function readView(input: Reader): View {
  const type = input.number();
  const bits = input.number();
  return {
    type,
    present: (bits & 1) !== 0,
    flag: (bits & 2) !== 0,
    number: (bits & 4) !== 0 ? input.signed() : 0n,
    values: input.list(() => input.bytes()),
    fields: input.list(() => ({
      name: input.text(),
      type: input.number(),
      view: readView(input),
    })),
  };
}

export function readReply(bytes: Uint8Array): Reply {
  const input = new Reader(bytes);
  let view: View | undefined;
  return {
    bytes,
    code: input.number(),
    message: input.text(),
    mayHaveTakenEffect: input.flag(),
    conditionFailed: input.flag(),
    more: input.flag(),
    complete: input.flag(),
    changed: input.flag(),
    fsynced: input.flag(),
    replicas: input.number(),
    fallbackNodes: input.number(),
    expiresMs: input.number(),
    token: input.bytes().slice(),
    cursor: input.text(),
    conditionNumber: input.number(),
    candidates: input.number(),
    unreadable: readView(input),
    get view() {
      return (view ??= readView(input));
    },
  };
}

/** For a request that the module has not answered. */
export function errorReply(status: Status): Reply {
  return readReply(new Writer().number(status.code).data(status.message).bytes);
}

export function checked(reply: Reply): Reply {
  if (reply.code !== 0) throw errorOf(reply);
  return reply;
}
