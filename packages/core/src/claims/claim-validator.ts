/**
 * Claim validator: refuses the claims that no member list may contain, and counts each under its drop reason.
 *
 * Stricter than memberlist: an unknown member with incarnation 0 is refused, a claim cannot use up the range of incarnations
 * (`incarnations.ts`), and the number of members is limited.
 */

import type { Shared } from "../context/shared.ts";
import { type Accusation, isSamePlace, type ValidAlive } from "../model/claim.ts";
import type { DropReason } from "../model/drop-reason.ts";
import { addressText, type Endpoint } from "../model/endpoint.ts";
import { pushPullScale } from "../model/formulas.ts";
import type { Member } from "../model/member.ts";
import type { Alive } from "../model/messages.ts";
import { emptyBytes, equalBytes } from "../util/bytes.ts";
import { IncarnationLimits } from "./incarnations.ts";

/** For how many push/pull intervals a refused member counts as present after its latest claim. */
const rememberedExchanges = 3;

export class ClaimValidator {
  readonly limits: IncarnationLimits;
  readonly #s: Shared;
  #latestRefusal: { readonly text: string; readonly at: number } | undefined;

  constructor(shared: Shared) {
    this.#s = shared;
    this.limits = new IncarnationLimits(shared);
  }

  /** The claim of an alive message; undefined if the message is refused. Port 0, which old versions of memberlist send, becomes this node's port. */
  validAlive(message: Alive, known: Member | undefined, from: Endpoint | undefined): ValidAlive | undefined {
    const s = this.#s;
    if (!hasSaneVersions(message)) return this.#refuse("version-vector", from);
    if (!hasAddress(message)) return this.#refuse("address-length", from);
    if (!this.#allowsIncarnation(message, known, from)) return this.#refuse("incarnation-wrap", from);
    if (this.refusalOf(message.node, message, known) !== undefined) return this.#refuse("member-unsupported", from);
    const claim = message.port === 0 ? { ...message, port: s.options.bindPort ?? s.options.port } : message;
    const isNewAddress = claim.node !== s.name && !(known && isSamePlace(known, claim));
    if (isNewAddress && !s.accepts(addressText(claim.addr), from)) return undefined;
    return claim;
  }

  /** See `SwimOptions.refusalOf`. The meta of a listed member has been checked before. */
  refusalOf(name: string, claim: Pick<Alive, "meta" | "addr" | "port">, known: Member | undefined): string | undefined {
    const { options, self } = this.#s;
    const meta = claim.meta ?? emptyBytes;
    if (known && equalBytes(meta, known.meta)) return undefined;
    // This node must be able to refute the claims of its previous process.
    if (name === self.name && isSamePlace(self, claim)) return undefined;
    const text = options.refusalOf?.(name, meta);
    if (text !== undefined) this.#latestRefusal = { text, at: this.#s.now };
    return text;
  }

  /** See `Swim.recentRefusal`. A peer that lists the member repeats its claim in each push/pull. */
  get recentRefusal(): string | undefined {
    const { now, config, members } = this.#s;
    const lastsMs = rememberedExchanges * config.pushPullIntervalMs * pushPullScale(members.length);
    return this.#latestRefusal && now <= this.#latestRefusal.at + lastsMs ? this.#latestRefusal.text : undefined;
  }

  /** Whether the claim may add an unknown member to the list. */
  allowsNewMember({ incarnation }: Alive, from: Endpoint | undefined): boolean {
    const s = this.#s;
    if (incarnation > 0 && s.members.length < s.config.maxMembers) return true;
    s.drop(incarnation === 0 ? "incarnation-zero" : "member-limit", from);
    return false;
  }

  /** Whether the member could refute an accusation with this incarnation. */
  allowsAccusation({ incarnation }: Accusation, member: Member, from: Endpoint | undefined): boolean {
    const isAboutSelf = member.name === this.#s.name;
    const isRefutable = isAboutSelf
      ? this.limits.allowsOwn(incarnation)
      : this.limits.allowsAccusation(incarnation, member.incarnation);
    if (isRefutable) return true;
    if (isAboutSelf) this.limits.refuteToSender(incarnation, from);
    this.#s.drop("incarnation-wrap", from);
    return false;
  }

  #allowsIncarnation({ node, incarnation, meta }: Alive, known: Member | undefined, from?: Endpoint): boolean {
    const { name, options } = this.#s;
    if (node !== name) {
      if (this.limits.allowsAlive(incarnation, known?.incarnation ?? 0)) return true;
      return options.guard?.needsProof?.(node) ?? false;
    }
    if (this.limits.allowsOwn(incarnation)) return true;
    if (known && !equalBytes(meta ?? emptyBytes, known.meta)) this.limits.refuteToSender(incarnation, from);
    return false;
  }

  #refuse(reason: DropReason, from: Endpoint | undefined): undefined {
    this.#s.drop(reason, from);
  }
}

function hasSaneVersions({ vsn }: Alive): boolean {
  if (!vsn || vsn.length < 3) return true;
  const lowest = vsn[0]!;
  const highest = vsn[1]!;
  return lowest > 0 && lowest <= highest;
}

function hasAddress(message: Alive): message is ValidAlive {
  return message.addr?.length === 4 || message.addr?.length === 16;
}
