// Which tab's token the leader logs in with. Tabs can have separate logins, so
// one whose token is missing or rejected must not hold up the others.
import { withTimeout } from "../login.js";

export interface TokenSources {
  own(rejected: boolean): Promise<string>;
  /** The answer comes through `onToken`. */
  ask(tab: string, rejected: boolean): void;
}

interface Given {
  readonly tab: string;
  readonly token: string;
}

const OTHER_TAB_TIMEOUT_MS = 3_000;

export class TabTokens {
  readonly #ownTab: string;
  readonly #sources: TokenSources;
  /** In the order in which to ask them. */
  #tabs: string[];
  /** The last token of each tab, if it was rejected. */
  readonly #rejected = new Map<string, string>();
  readonly #awaited = new Map<string, (token: string | undefined) => void>();
  #last: Given | undefined;
  #finding: Promise<string> | undefined;

  constructor(ownTab: string, sources: TokenSources) {
    this.#ownTab = ownTab;
    this.#sources = sources;
    this.#tabs = [ownTab];
  }

  /** For the tab where the user has most likely logged in last. */
  prefer(tab: string): void {
    this.#tabs = [tab, ...this.#without(tab)];
  }

  forget(tab: string): void {
    if (tab === this.#ownTab) return;
    this.#tabs = this.#without(tab);
    this.#rejected.delete(tab);
    this.onToken(tab, undefined);
  }

  onToken(tab: string, token: string | undefined): void {
    this.#awaited.get(tab)?.(token);
  }

  /** `rejected` refers to its last result. */
  next(rejected: boolean): Promise<string> {
    const last = this.#last;
    this.#last = undefined;
    if (last && rejected && this.#tabs.includes(last.tab)) {
      this.#rejected.set(last.tab, last.token);
      this.#postpone(last.tab);
    } else if (last) {
      this.#rejected.delete(last.tab);
    }
    return (this.#finding ??= this.#find()
      .then((given) => (this.#last = given).token)
      .finally(() => (this.#finding = undefined)));
  }

  /** One tab at a time, because they may share a refresh token. */
  async #find(): Promise<Given> {
    let repeated: Given | undefined;
    let ownFailure: unknown;
    for (const tab of this.#tabs) {
      const token = await this.#tokenOf(tab).catch((error: unknown) => {
        if (tab === this.#ownTab) ownFailure = error;
      });
      if (typeof token === "string") {
        if (token !== this.#rejected.get(tab)) {
          this.#rejected.delete(tab);
          return { tab, token };
        }
        repeated ??= { tab, token };
      }
      if (tab !== repeated?.tab) this.#postpone(tab);
    }
    // The node may have been at fault, and otherwise repeats its reason.
    if (repeated !== undefined) return repeated;
    throw ownFailure;
  }

  async #tokenOf(tab: string): Promise<string | undefined> {
    const rejected = this.#rejected.has(tab);
    if (tab === this.#ownTab) return this.#sources.own(rejected);
    if (!this.#tabs.includes(tab)) return undefined;
    const given = new Promise<string | undefined>((resolve) =>
      this.#awaited.set(tab, resolve),
    );
    this.#sources.ask(tab, rejected);
    return withTimeout(given, OTHER_TAB_TIMEOUT_MS, "no answer").finally(() =>
      this.#awaited.delete(tab),
    );
  }

  #postpone(tab: string): void {
    if (this.#tabs.includes(tab)) this.#tabs = [...this.#without(tab), tab];
  }

  #without(tab: string): string[] {
    return this.#tabs.filter((it) => it !== tab);
  }
}
