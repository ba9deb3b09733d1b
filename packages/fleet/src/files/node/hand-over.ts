/**
 * Hands over the files of a leaving node, so that each published file has a copy on a member that stays. The node asks some members for
 * their copies. If none keeps one yet, a member that has answered inherits the file: if possible, one that has an evictable copy.
 * Bridges of other zones are the last choice.
 *
 * A leaving member refuses, also if it has a copy. So two holders that leave together do not rely on each other.
 */

import { STALLED_MS, STEP_TIMEOUT_MS } from "@hearsay/node/port/stop";
import { within } from "@hearsay/node/time/pause";
import { CHECK_MS, nextCheck } from "../../levels/node/handover.ts";
import { decodeHeirReply, encodeHeirRequest, type HeirRequest, type HeirStatus } from "../protocol/heir-messages.ts";
import type { Manifest } from "../protocol/manifest.ts";
import { requestMs } from "../protocol/upload-slots.ts";
import type { MemberNetwork } from "./member-network.ts";
import { keyOf } from "./publications.ts";

/** Members that are asked at the same time, and the number of such rounds for one file. Higher values find a free disk more often, but prolong the leave. */
const ASKED_AT_ONCE = 8;
const MAX_ROUNDS = 3;
/** Files that are handed over at the same time. Higher values hide more round trips, but the files share one link. */
const FILES_AT_ONCE = 4;

export interface HeldFile {
  readonly manifest: Manifest;
  /** Members that probably have the file, too. */
  readonly peers: readonly string[];
}

export class FileHandOver {
  readonly #network: MemberNetwork;
  readonly #endsAt: () => number;
  /** Members that have not answered in the longest wait. They are not asked about further files. */
  readonly #silent = new Set<string>();

  /** @param endsAt the deadline of the leave, which can change: ms */
  constructor(network: MemberNetwork, endsAt: () => number) {
    this.#network = network;
    this.#endsAt = endsAt;
  }

  /** Resolves to the files that no member has promised to keep. */
  async run(files: readonly HeldFile[]): Promise<Manifest[]> {
    const waiting = [...files];
    const lost: Manifest[] = [];
    const work = async () => {
      for (let file = waiting.shift(); file; file = waiting.shift())
        if (!(await this.#handOver(file))) lost.push(file.manifest);
    };
    await Promise.all(Array.from({ length: FILES_AT_ONCE }, work));
    return lost;
  }

  get #now(): number {
    return this.#network.time.now();
  }

  get #isOver(): boolean {
    return this.#network.isClosed || this.#now + CHECK_MS > this.#endsAt();
  }

  async #handOver({ manifest, peers }: HeldFile): Promise<boolean> {
    const network = this.#network;
    const { root } = manifest;
    const asked = new Set(this.#silent);
    const full: string[] = [];
    for (let round = 0; round < MAX_ROUNDS && !this.#isOver; round++) {
      const unasked = (names: readonly string[]) => names.filter((name) => !asked.has(name));
      const near = new Set(unasked(network.heirs()));
      const far = network.isWide(keyOf(manifest)) ? unasked(network.remoteHeirs()) : [];
      const likelyFirst = new Set([...peers, ...network.servers(), ...near].filter((name) => near.has(name)));
      const members = (near.size > 0 ? [...likelyFirst] : far).slice(0, ASKED_AT_ONCE);
      for (const member of members) asked.add(member);
      const statuses = await this.#survey(members, root);
      const having = (status: HeirStatus) => [...statuses.keys()].filter((member) => statuses.get(member) === status);
      if (having("kept").length > 0) return true;
      for (const member of [...having("evictable"), ...having("absent")]) {
        const status = await this.#copyTo(member, { root, wants: "copy" });
        if (status === "kept") return true;
        if (status === "full") full.push(member);
      }
    }
    for (const member of full) {
      const status = await this.#copyTo(member, { root, wants: "last-resort" });
      if (status === "kept" || status === "evictable") return status === "kept";
    }
    return false;
  }

  /** The members' answers, in the order of their arrival. Once a member is willing, silent members are not awaited for long. */
  async #survey(members: readonly string[], root: Uint8Array): Promise<ReadonlyMap<string, HeirStatus | undefined>> {
    const statuses = new Map<string, HeirStatus | undefined>();
    const open = new Map<string, Promise<unknown>>();
    const ask = async (member: string) => {
      statuses.set(member, await this.#ask(member, { root, wants: "status" }));
      open.delete(member);
    };
    for (const member of members) open.set(member, ask(member));
    const has = (status: HeirStatus) => [...statuses.values()].includes(status);
    const since = this.#now;
    const waitMs = () => (has("absent") ? STEP_TIMEOUT_MS : STALLED_MS);
    const endsAt = () => since + (has("evictable") ? CHECK_MS : waitMs());
    while (open.size > 0 && !has("kept") && this.#now < endsAt() && !this.#isOver)
      await within(this.#network.time, CHECK_MS, Promise.race(open.values()), () => {});
    if (this.#now >= since + STALLED_MS) for (const member of open.keys()) this.#silent.add(member);
    return statuses;
  }

  /** Resolves to the member's last answer. The member ends a download without progress itself. */
  async #copyTo(member: string, request: HeirRequest): Promise<HeirStatus | undefined> {
    let endsAt = this.#now + STALLED_MS;
    const isAwaited = () => this.#now < endsAt && this.#network.isLiving(member);
    while (isAwaited() && !this.#isOver) {
      let answer: { readonly status: HeirStatus | undefined } | undefined;
      const answered = this.#ask(member, request).then((status) => {
        answer = { status };
      });
      while (answer === undefined && isAwaited() && !this.#isOver)
        await within(this.#network.time, CHECK_MS, answered, () => {});
      const status = answer?.status;
      // On a thin link, the next request can wait behind a chunk.
      if (status === "fetching") endsAt = this.#now + requestMs;
      else if (status === "absent") await nextCheck(this.#network.time);
      else return status;
    }
    return undefined;
  }

  async #ask(member: string, request: HeirRequest): Promise<HeirStatus | undefined> {
    const reply = await this.#network.request(member, encodeHeirRequest(request), requestMs);
    return reply && decodeHeirReply(reply);
  }
}
