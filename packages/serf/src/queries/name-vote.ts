/**
 * Resolves a name conflict, in which two nodes have the same name: each of them asks the pool by a `_serf_conflict` query at
 * which address it knows the name. A node without a majority for its own address should stop (Serf's `resolveNodeConflict`).
 */
import { addressText } from "@hearsay/core";
import { Reader } from "@hearsay/wire";
import { readMemberRecord } from "../model/decode.ts";
import { SerfType } from "../model/messages.ts";
import type { QuerySink } from "./pending-responses.ts";

/** The query; its payload is the name. */
export const conflictQueryName = "_serf_conflict";

/** Shortest time between two votes: ms. While both nodes run, every probe and exchange can report the conflict again. */
export const voteIntervalMs = 60_000;

export class NameVote implements QuerySink {
  readonly #address: string;
  readonly #port: number;
  readonly #onResult: (responses: number, matching: number, keep: boolean) => void;
  #responses = 0;
  #matching = 0;

  /** @param address, port of this node, as advertised */
  constructor(address: string, port: number, onResult: (responses: number, matching: number, keep: boolean) => void) {
    this.#address = address;
    this.#port = port;
    this.#onResult = onResult;
  }

  /**
   * Counts responses that hold a member record. Null, from a node that does not know the name, counts as a response without a
   * match.
   */
  onResponse(_from: string, payload: Uint8Array): void {
    if (payload[0] !== SerfType.conflictResponse) return;
    const reader = new Reader(payload, 1);
    const record = readMemberRecord(reader);
    if (!reader.ok) return;
    this.#responses++;
    if (record?.addr && addressText(record.addr) === this.#address && record.port === this.#port) this.#matching++;
  }

  /**
   * Without responses this node keeps its name. In Serf both nodes stop then, so two nodes with one name and no third member
   * shut each other down.
   */
  onDone(): void {
    const keep = this.#responses === 0 || this.#matching >= Math.floor(this.#responses / 2) + 1;
    this.#onResult(this.#responses, this.#matching, keep);
  }
}
