/** Texts for the drop reasons in the log: the problem, its likely cause and the remedy. */
import type { DropReason } from "@hearsay/core";
import type { ExtensionDropReason } from "@hearsay/mesh/model/types";
import type { SerfDropReason } from "@hearsay/serf";

export interface DropText {
  /** Ends the sentence "dropped a message from 10.0.0.1:7946: …". */
  readonly cause: string;
  /** The reason also occurs in healthy pools, and is logged at level debug only. */
  readonly isNormal?: true;
  /** This node lacks replicated data of its pool because of the drop. */
  readonly losesData?: true;
}

export const normal = (cause: string): DropText => ({ cause, isNormal: true });
const damaged = (what: string): DropText => ({
  cause: `${what}: it was damaged, or another program sent it to this port`,
});
export const newer = (what: string): DropText => ({ cause: `${what}; is that member of a newer version?` });

export const dropTexts: Readonly<Record<DropReason | SerfDropReason | ExtensionDropReason, DropText>> = {
  // framing
  empty: normal("it has no content; health checks and port scans look like this"),
  "label-malformed": damaged("its label header cannot be read"),
  "label-mismatch": {
    cause: "its label differs: it belongs to another pool, or the setting `label` of one side is wrong",
  },
  "not-encrypted": { cause: "it is not encrypted, but this pool is; give that member the encryption key" },
  "decrypt-failed": { cause: "none of this node's keys decrypts it; compare the encryption keys of both" },
  "encryption-version": { cause: "its encryption version is not supported or is switched off here" },
  "crc-mismatch": { cause: "its checksum is wrong: it was damaged on its way; check the network hardware" },
  "unknown-type": {
    cause:
      "its message type is unknown: another program uses this port (an RPC client?), or that member is of a newer version",
  },
  "compound-truncated": {
    cause: "its last parts are missing; check the MTU of the network and the setting maxPacketBytes",
  },
  "compress-algorithm": newer("its compression algorithm is not supported"),
  "compress-corrupt": damaged("it cannot be decompressed"),
  "compress-too-large": { cause: "it is too large when decompressed" },
  "nesting-too-deep": damaged("too many layers are packed into each other"),
  "stream-too-large": { cause: "the state sent over TCP is too large; is that pool larger than planned for?" },
  "stream-truncated": normal("the TCP connection ended in the middle of a message"),
  // fields
  "msgpack-invalid": damaged("its fields cannot be read"),
  "msgpack-truncated": { cause: "it ends in the middle of a field; check the MTU of the network" },
  "msgpack-too-deep": damaged("its fields are nested too deep"),
  "field-range": damaged("a number in it is out of range"),
  "name-invalid": { cause: "a member name in it is empty or not UTF-8; rename that member" },
  "name-too-long": { cause: "a member name in it is longer than 255 bytes; shorten it" },
  "meta-too-long": { cause: "a member's tags in it take more than 512 bytes; shorten them" },
  "address-length": damaged("a member's address in it has neither 4 nor 16 bytes"),
  "version-vector": { cause: "it lacks a member's protocol versions, or they contradict each other" },
  "count-too-large": damaged("it announces more entries than it can contain"),
  // the failure detector
  "address-not-allowed": {
    cause: "it is from a host, or about a member, outside the address ranges that cidrsAllowed permits",
  },
  "incarnation-zero": { cause: "it announces an unknown member with incarnation 0, which no running member has" },
  "incarnation-wrap": { cause: "it claims an incarnation near the end of the range; was it forged?" },
  "member-limit": { cause: "the member list is full; raise the setting maxMembers" },
  "version-mismatch": { cause: "its protocol versions are incompatible with this node's; upgrade the older member" },
  "merge-refused": normal("the application refused the exchange"),
  "unknown-ack": normal("it answers a ping that is over: the answer came late, or twice"),
  "relay-limit": { cause: "too many members ask this node to ping others for them; is the network losing packets?" },
  "stream-unexpected": damaged("this message type is not a request"),
  "queue-full": { cause: "more messages arrived at once than are kept; this node is overloaded" },
  "broadcast-queue-full": {
    cause: "more than 4096 broadcasts wait to be sent, and the most transmitted were given up; send fewer at once",
  },
  "send-queue-full": {
    cause: "16384 reliable messages or 100 MiB wait for one member; await the results of send before sending more",
  },
  "send-too-large": { cause: "with its encryption, a reliable message exceeds 20 MiB; send smaller messages" },
  "local-state-invalid": {
    cause:
      "a push/pull lacks the application's state; localState must return a Uint8Array of at most 20 MiB, which with encryption includes the member list",
  },
  "message-too-large": { cause: "the answer to it does not fit into a packet" },
  // Serf
  "serf-malformed": damaged("this Serf message cannot be read"),
  "serf-unknown-type": newer("this kind of Serf message is unknown"),
  "serf-name": { cause: "a member name in this Serf message is empty or longer than 255 bytes; rename that member" },
  "serf-ltime": { cause: "its Lamport time is impossibly far ahead; was it forged?" },
  "serf-too-old": normal("this event or query is older than the last 512 that are remembered"),
  "serf-buffer-full": {
    cause: "more events or queries have the same Lamport time than are remembered; send fewer at once",
  },
  "serf-query-address": { cause: "this query wants its answers sent to an address that is not a member's" },
  "serf-query-limit": { cause: "more than 512 new queries arrived in a second; ask less often" },
  "serf-filter-limit": {
    cause: "the tag filters of this query are too costly, so this node does not answer; use simpler patterns",
  },
  "serf-key-unsigned": {
    cause:
      "this key query is not signed by a living member; if a member that has just joined sent it, repeat the operation",
  },
  "serf-internal-query": newer("this internal query is unknown"),
  "serf-unasked": normal("it answers a query that is over: the answer came late"),
  "serf-surplus-response": normal("this member has answered the query before; with relays, answers arrive twice"),
  "serf-relay": normal("this node was asked to pass it on to an address that is not a member's, or it is too large"),
  "serf-relay-limit": {
    cause: "this node was asked to pass on more than 512 answers in a second; lower the relay factor",
  },
  "serf-too-long": { cause: "this Serf message is too long to be passed on" },
  "serf-queue-full": {
    cause: "more than 4096 events or queries wait to be sent, and the oldest were given up; send fewer, or larger ones",
  },
  "serf-coordinate": { cause: "the network coordinate in it is impossible" },
  // the envelope of extensions
  "extension-malformed": newer("this message is not Serf's, and replicated state cannot read it"),
  "extension-stranger": normal(
    "it is about replicated state, but its sender is not a member here: not yet, or no longer",
  ),
  "extension-unknown-type": newer("this kind of message about replicated state is unknown"),
};

export type HasDropTexts = { readonly dropTexts?: Readonly<Record<string, DropText>> };

/**
 * A reason with a prefix, such as `state: name-invalid`, has the text of the rest unless a feature has one of its own.
 * @param isEncrypted whether this node has an encryption key
 */
export function dropText(reason: string, isEncrypted = true, features: readonly HasDropTexts[] = []): DropText {
  if (reason === "decrypt-failed" && !isEncrypted) {
    return { cause: "it is encrypted, but this node has no encryption key; give it the pool's key" };
  }
  const tables: readonly HasDropTexts[] = [{ dropTexts }, ...features];
  const text = tables.find((table) => Object.hasOwn(table.dropTexts ?? {}, reason))?.dropTexts?.[reason];
  if (text) return text;
  const rest = /^[a-z]+:? (.*)$/.exec(reason)?.[1];
  return rest === undefined ? { cause: "it was refused" } : dropText(rest, isEncrypted, features);
}
