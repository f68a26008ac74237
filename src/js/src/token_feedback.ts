// Finds out whether the cluster has rejected the last token. The module does not
// say so when it asks for the next, but its replies and its status do.
import { errorOf } from "./errors.js";
import type { Host } from "./host.js";
import { checked, request, type Reply, type Writer } from "./protocol.js";
import { reportOf } from "./results.js";

type Ask = (message: Writer) => Promise<Reply>;

function isUnauthenticated(reply: Reply): boolean {
  return reply.code !== 0 && errorOf(reply).code === "UNAUTHENTICATED";
}

export class TokenFeedback {
  readonly #host: Host;
  /** Otherwise a login has failed for lack of a token, not because of one. */
  #gaveToken = false;
  #isRejected = false;
  #hasFailedCall = false; // since the last token was given

  constructor(host: Host) {
    this.#host = host;
  }

  onReply(reply: Reply): void {
    this.#hasFailedCall ||= isUnauthenticated(reply);
  }

  async nextToken(ask: Ask): Promise<string> {
    if (this.#gaveToken) this.#isRejected = await this.#hasLoginFailed(ask);
    this.#gaveToken = false;
    const token = await this.#host.token(this.#isRejected);
    this.#gaveToken = true;
    this.#hasFailedCall = false;
    return token;
  }

  async #hasLoginFailed(ask: Ask): Promise<boolean> {
    const isClient = this.#host.log === undefined;
    if (isClient) {
      return (
        this.#hasFailedCall ||
        isUnauthenticated(await ask(request("checkLive")))
      );
    }
    const { view } = checked(await ask(request("status")));
    return (reportOf(view) as { needsLogin: boolean }).needsLogin;
  }
}
