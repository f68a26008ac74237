// An instance of the WebAssembly module, with the part of WASI that it uses.
import type { Host } from "./host.js";

interface Exports {
  memory: WebAssembly.Memory;
  _initialize(): void;
  dovetail_input(bytes: number): number;
  dovetail_turn(): number;
}

const REALTIME_CLOCK = 0;
const BAD_DESCRIPTOR = 8;

export class Instance {
  #exports!: Exports;
  #stderr = "";
  #wallMs: number | undefined;

  static async create(host: Host): Promise<Instance> {
    const instance = new Instance();
    const { exports } = await WebAssembly.instantiate(host.module, {
      wasi_snapshot_preview1: instance.#systemCalls(host),
    });
    instance.#exports = exports as unknown as Exports;
    instance.#exports._initialize();
    return instance;
  }

  /**
   * Returns a copy of the output. After an error the instance is useless.
   * `wallMs` replaces the device's time during this turn.
   */
  turn(input: Uint8Array, wallMs?: number): Uint8Array<ArrayBuffer> {
    this.#wallMs = wallMs;
    try {
      const at = this.#exports.dovetail_input(input.length);
      this.#bytes(at, input.length).set(input);
      return this.#span(this.#exports.dovetail_turn()).slice();
    } catch (cause) {
      throw new Error(this.#stderr.trim() || String(cause), { cause });
    }
  }

  // Growth replaces the memory's buffer, so no view outlives a call.
  #view(): DataView {
    return new DataView(this.#exports.memory.buffer);
  }

  #bytes(at: number, size: number): Uint8Array<ArrayBuffer> {
    return new Uint8Array(this.#exports.memory.buffer, at, size);
  }

  /** From a pointer to a pointer and a size. */
  #span(at: number): Uint8Array<ArrayBuffer> {
    const view = this.#view();
    return this.#bytes(view.getUint32(at, true), view.getUint32(at + 4, true));
  }

  #systemCalls(host: Host): WebAssembly.ModuleImports {
    const noFile = (): number => BAD_DESCRIPTOR;
    return {
      clock_time_get: (clock: number, _precision: bigint, at: number) => {
        const nanoseconds =
          clock === REALTIME_CLOCK
            ? BigInt(this.#wallMs ?? Date.now()) * 1_000_000n
            : BigInt(Math.round(performance.now() * 1e6));
        this.#view().setBigUint64(at, nanoseconds, true);
        return 0;
      },
      random_get: (at: number, size: number) => {
        host.fillRandom(this.#bytes(at, size));
        return 0;
      },
      // The module writes only its last words, before it traps.
      fd_write: (_fd: number, spans: number, count: number, at: number) => {
        let written = 0;
        for (let i = 0; i < count; ++i) {
          const bytes = this.#span(spans + 8 * i);
          this.#stderr += new TextDecoder().decode(bytes);
          written += bytes.length;
        }
        this.#view().setUint32(at, written, true);
        return 0;
      },
      environ_sizes_get: (countAt: number, bytesAt: number) => {
        this.#view().setUint32(countAt, 0, true);
        this.#view().setUint32(bytesAt, 0, true);
        return 0;
      },
      environ_get: () => 0,
      proc_exit: (status: number) => {
        throw new Error(`exit status ${status}`);
      },
      fd_close: noFile,
      fd_seek: noFile,
    };
  }
}
