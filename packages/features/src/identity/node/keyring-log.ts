/** Logs, in the mode `enforce`, what signed key queries do not protect. */

import type { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { MeshEvent } from "@hearsay/mesh/model/types";
import type { Logger } from "@hearsay/node/api/api";
import { Identity } from "../protocol/extension.ts";
import type { SignedClaimSettings } from "./identity-options.ts";

export class KeyringLog {
  readonly #machine: ExtendedSerf;
  readonly #claims: SignedClaimSettings | undefined;
  readonly #logger: Logger | undefined;
  /** One warning about members that cannot sign is enough: a pool may have thousands. */
  #hasWarned: boolean;

  constructor(machine: ExtendedSerf, claims: SignedClaimSettings | undefined, hasKeys: boolean, logger?: Logger) {
    this.#machine = machine;
    this.#claims = claims;
    this.#logger = logger;
    this.#hasWarned = !hasKeys || !claims;
  }

  onEvent(event: MeshEvent): void {
    if (event.type === "member-join" && !this.#hasWarned) this.#warnIfExempt(event.member.name);
    if (event.type !== "keyring-change") return;
    if (event.operation !== "install" || this.#claims?.mode !== "enforce") return;
    const { firstUse, authority } = this.#claims.trust;
    this.#logger?.info({}, "keyring: a holder of the old key that can record the pool's traffic reads the new key");
    if (firstUse && authority === undefined) {
      const text =
        "anyone with the old key can join under a new name and retrieve the new key; set listedMembersOnly or authorityKey";
      this.#logger?.warn({}, `keyring: ${text}`);
    }
    this.#machine.swim.members().some(({ name }) => this.#warnIfExempt(name));
  }

  #warnIfExempt(name: string): boolean {
    const member = this.#machine.swim.member(name);
    const isLiving = member?.state === "alive" || member?.state === "suspect";
    if (!isLiving || name === this.#machine.name || !this.#machine.scope.find(Identity)?.keyGuard.isExempt(member))
      return false;
    this.#hasWarned = true;
    this.#logger?.warn(
      { member: name },
      `keyring: ${name} cannot sign key queries; while the pool has such members (unsignedMembers), anyone with the encryption key can impersonate them to change the keyring`,
    );
    return true;
  }
}
