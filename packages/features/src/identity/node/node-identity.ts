/** Implements `node.identity` for a node in this thread and for the mirror of an isolated node: checks the arguments. */

import { badOption, optionError, unlessAborted } from "@hearsay/node/api/errors";
import { callOptions } from "@hearsay/node/options/call-options";
import type { Calls } from "@hearsay/node/port/feature";
import { revocationBytesOf } from "./authority.ts";
import type { NodeIdentity } from "./identity-api.ts";
import type { IdentityCalls } from "./identity-calls.ts";

export function nodeIdentity(port: Calls<IdentityCalls>): NodeIdentity {
  return {
    async show(options) {
      const { signal } = callOptions("identity.show", options);
      return unlessAborted(signal, "identity.show", () => port.show());
    },
    async revoke(revocation, options) {
      const { signal } = callOptions("identity.revoke", options);
      const bytes = revocationBytesOf(revocation);
      if (!bytes) throw badOption("revocation", 'must be the output of "hearsay identity revoke -print"');
      await unlessAborted(signal, "identity.revoke", () => port.revoke(bytes));
    },
    async forget(name, options) {
      const { signal } = callOptions("identity.forget", options);
      if (typeof name !== "string" || name === "") throw optionError("name", name, "must be a member name");
      await unlessAborted(signal, "identity.forget", () => port.forget(name));
    },
  };
}
