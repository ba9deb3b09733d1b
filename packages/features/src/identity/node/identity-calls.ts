/** Implements `node.identity` for the protocol machine in this thread. */

import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import { NodeError, optionError } from "@hearsay/node/errors";
import type { CommandRunner } from "@hearsay/node/serf-calls";
import { Identity } from "../protocol/extension.ts";
import { maxRevocations } from "../protocol/revocations.ts";
import type { IdentityInfo, KnownMemberKey } from "./identity-api.ts";
import type { RevocationFile } from "./revocation-file.ts";

export class IdentityCalls {
  readonly #machine: ExtendedSerf;
  /** Undefined without signed claims. */
  readonly #identity: Identity | undefined;
  readonly #commands: CommandRunner;
  readonly #file: RevocationFile | undefined;

  constructor(machine: ExtendedSerf, commands: CommandRunner, file: RevocationFile | undefined) {
    this.#machine = machine;
    this.#identity = machine.scope.find(Identity);
    this.#commands = commands;
    this.#file = file;
  }

  /** @throws NodeError UNSUPPORTED, LEFT, CLOSED */
  show(): IdentityInfo {
    this.#commands.requireOpen();
    const view = this.#identity?.claims.view();
    if (view === undefined) throw isOff();
    const { publicKey, start, mode, authority, ticketUntil, revoked, known } = view;
    return {
      name: this.#machine.name,
      publicKey,
      start,
      signedClaims: mode,
      ...(ticketUntil > 0 ? { ticketUntil: new Date(ticketUntil) } : {}),
      ...(authority === undefined ? {} : { authorityKey: authority }),
      revokedKeys: [...revoked].sort(),
      members: known
        .map(({ name, key, until, isListed }): KnownMemberKey => {
          const source = isListed ? "listed" : until > 0 ? "ticket" : "first-use";
          return { name, publicKey: key, source, ...(until > 0 ? { ticketUntil: new Date(until) } : {}) };
        })
        .sort((a, b) => (a.name < b.name ? -1 : 1)),
    };
  }

  /** @throws NodeError as `NodeIdentity.revoke` */
  async revoke(revocation: Uint8Array): Promise<void> {
    this.#commands.requireOpen();
    if (this.#identity === undefined) throw isOff();
    switch (this.#commands.run((now) => this.#machine.run(now, () => this.#identity?.revoke(revocation)))) {
      case undefined:
        throw new NodeError("UNSUPPORTED", "this node knows no authority; set authorityKey on all members");
      case "invalid":
        throw optionError("revocation", "…", "is not signed by the authority whose key is authorityKey");
      case "full":
        throw new NodeError(
          "TOO_MANY_KEYS",
          `${maxRevocations} keys are revoked already; list further ones in revokedKeys`,
        );
      default:
        await this.saved();
    }
  }

  /** @throws NodeError as `NodeIdentity.forget` */
  forget(name: string): void {
    this.#commands.requireOpen();
    switch (this.#commands.run((now) => this.#machine.run(now, () => this.#identity?.claims.releaseName(name)))) {
      case undefined:
        throw isOff();
      case "unknown":
        throw new NodeError("UNKNOWN_MEMBER", `this node knows no key of "${name}"`);
      case "listed":
        throw optionError("name", name, "has its key in memberKeys; change it there");
      case "alive":
        throw optionError(
          "name",
          name,
          "is alive and has proven its key; stop that process, and wait until the member has failed",
        );
      default:
    }
  }

  /** Saves the revocations. Resolves when they are in the file, if there is one. */
  async saved(): Promise<void> {
    await this.#file?.save(() => this.#identity?.claims.revocations() ?? []);
  }
}

const isOff = () => new NodeError("UNSUPPORTED", "signed claims are off on this node; set signedClaims");
