/** The RPC commands for the keys of signed claims, and the client's calls of them. */

import type { Answer } from "@hearsay/agent/rpc/answer";
import type { Calls } from "@hearsay/agent/rpc/client/calls";
import type { Command } from "@hearsay/agent/rpc/command";
import { serfText } from "@hearsay/agent/rpc/errors";
import { decodeText } from "@hearsay/agent/rpc/messages";
import type { CallOptions, IdentityInfo } from "@hearsay/node";
import { decodeIdentity, identityBody } from "./identity-messages.ts";

export const IDENTITY_COMMANDS: readonly (readonly [string, Command])[] = [
  [
    "identity-show",
    {
      hasBody: false,
      run: ({ host, gone }) =>
        answer(async () => ({ body: identityBody(await host.node.identity.show({ signal: gone })) })),
    },
  ],
  [
    "identity-revoke",
    { hasBody: true, run: ({ host }, body) => done(host.node.identity.revoke(decodeText(body, "Revocation"))) },
  ],
  [
    "identity-forget",
    { hasBody: true, run: ({ host }, body) => done(host.node.identity.forget(decodeText(body, "Name"))) },
  ],
];

const done = (call: Promise<void>): Promise<Answer> => answer(() => call.then(() => ({})));

async function answer(run: () => Promise<Answer>): Promise<Answer> {
  try {
    return await run();
  } catch (error) {
    return { error: serfText(error) };
  }
}

/** Only Hearsay agents support these calls. A Serf agent, and an earlier version, answers `Unsupported command`. */
export class IdentityCalls {
  readonly #calls: Calls;

  constructor(calls: Calls) {
    this.#calls = calls;
  }

  /** The keys that the agent knows. */
  show(options?: CallOptions): Promise<IdentityInfo> {
    return this.#calls.read({ command: "identity-show" }, decodeIdentity, options);
  }

  /** @param revocation see `NodeIdentity.revoke` */
  async revoke(revocation: string, options?: CallOptions): Promise<void> {
    await this.#calls.call({ command: "identity-revoke", body: { Revocation: revocation } }, options);
  }

  /** See `NodeIdentity.forget`. */
  async forget(name: string, options?: CallOptions): Promise<void> {
    await this.#calls.call({ command: "identity-forget", body: { Name: name } }, options);
  }
}
