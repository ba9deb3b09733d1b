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

/** For a peer that has no key, or a key other than this account's key. */
export const ACCOUNT_KEY_REMEDY =
  "this node has no key of its own, so it admits only processes of its account: " +
  "give all members the same key, or set insecure if the pool has members without a key";

export const normal = (cause: string): DropText => ({ cause, isNormal: true });
const damaged = (what: string): DropText => ({
  cause: `${what}: it was corrupted, or another program sent it to this port`,
});
export const newer = (what: string): DropText => ({ cause: `${what}; the sender may be running a newer version` });

export const dropTexts: Readonly<Record<DropReason | SerfDropReason | ExtensionDropReason, DropText>> = {
  // framing
  empty: normal("it is empty, which is typical of health checks and port scans"),
  "label-malformed": damaged("its label header cannot be read"),
  "label-mismatch": {
    cause: "its label differs: it belongs to another pool, or the `label` setting is wrong on one side",
  },
  "not-encrypted": { cause: "it is not encrypted, but this pool is; give that member the encryption key" },
  "decrypt-failed": { cause: "none of this node's keys decrypts it; compare the encryption keys on both nodes" },
  "encryption-version": { cause: "its encryption version is not supported or is disabled on this node" },
  "crc-mismatch": { cause: "its checksum is wrong: it was corrupted in transit; check the network hardware" },
  "unknown-type": {
    cause:
      "its message type is unknown: another program is sending to this port (an RPC client?), or the sender is running a newer version",
  },
  "compound-truncated": {
    cause: "it is truncated; check the network's MTU and the maxPacketBytes setting",
  },
  "compress-algorithm": newer("its compression algorithm is not supported"),
  "compress-corrupt": damaged("it cannot be decompressed"),
  "compress-too-large": { cause: "it is too large when decompressed" },
  "nesting-too-deep": damaged("it has too many nested layers"),
  "stream-too-large": { cause: "the state sent over TCP is too large; check the size of the sender's pool" },
  "stream-truncated": normal("the TCP connection ended in the middle of a message"),
  // fields
  "msgpack-invalid": damaged("its fields cannot be read"),
  "msgpack-truncated": { cause: "it ends in the middle of a field; check the network's MTU" },
  "msgpack-too-deep": damaged("its fields are nested too deeply"),
  "field-range": damaged("it contains an out-of-range number"),
  "name-invalid": { cause: "it contains a member name that is empty or not UTF-8; rename that member" },
  "name-too-long": { cause: "it contains a member name that is longer than 255 bytes; shorten the name" },
  "meta-too-long": { cause: "a member's tags exceed 512 bytes; shorten them" },
  "address-length": damaged("a member's address is not 4 or 16 bytes long"),
  "version-vector": { cause: "a member's protocol versions are missing or inconsistent" },
  "count-too-large": damaged("its declared entry count is too large for its length"),
  // the failure detector
  "address-not-allowed": {
    cause: "its sender or the member it describes is outside the address ranges in cidrsAllowed",
  },
  "incarnation-zero": {
    cause: "it announces an unknown member with incarnation 0, which is not valid for a running member",
  },
  "incarnation-wrap": { cause: "its incarnation number is close to the maximum; the message may be forged" },
  "member-limit": { cause: "the member list is full; raise the maxMembers setting" },
  "version-mismatch": { cause: "its protocol versions are incompatible with this node's; upgrade the older member" },
  "member-unsupported": {
    cause:
      "it lists a member of another zone, or of a release that is too old; check the seeds, or upgrade that member",
  },
  "merge-refused": normal("the application refused the exchange"),
  "unknown-ack": normal("it is a late or duplicate ack for a ping"),
  "relay-limit": { cause: "this node received too many indirect ping requests; check the network for packet loss" },
  "stream-unexpected": damaged("this message type is not a request"),
  "queue-full": { cause: "the receive queue is full; this node is overloaded" },
  "broadcast-queue-full": {
    cause:
      "more than 4096 broadcasts are queued, so the most frequently transmitted ones were discarded; send fewer at once",
  },
  "send-queue-full": {
    cause: "16384 reliable messages or 100 MiB are queued for one member; await send() before sending more",
  },
  "send-too-large": { cause: "a reliable message exceeds 20 MiB after encryption; send smaller messages" },
  "local-state-invalid": {
    cause:
      "the application's state was omitted from a push/pull; localState must return a Uint8Array of at most 20 MiB (with encryption, the member list counts towards this limit)",
  },
  "message-too-large": { cause: "the reply does not fit in a packet" },
  // Serf
  "serf-malformed": damaged("this Serf message cannot be read"),
  "serf-unknown-type": newer("this kind of Serf message is unknown"),
  "serf-name": { cause: "a member name in this Serf message is empty or longer than 255 bytes; rename that member" },
  "serf-ltime": { cause: "its Lamport time is impossibly far ahead; the message may be forged" },
  "serf-too-old": normal(
    "this event or query is older than the 512 most recent Lamport times, or the query has expired in transit",
  ),
  "serf-buffer-full": {
    cause: "too many events or queries have the same Lamport time; send fewer at once",
  },
  "serf-query-address": { cause: "the query's reply address does not belong to a member" },
  "serf-query-limit": { cause: "more than 512 new queries arrived in one second; send fewer queries" },
  "serf-filter-limit": {
    cause: "the query's tag filters are too expensive to evaluate, so this node did not respond; use simpler patterns",
  },
  "serf-key-unsigned": {
    cause: "this key query is not signed by a live member; if the sender has only just joined, retry the operation",
  },
  "serf-internal-query": newer("this internal query is unknown"),
  "serf-unasked": normal("the response arrived after the query had ended"),
  "serf-surplus-response": normal("this member has already answered the query; with relays, answers arrive twice"),
  "serf-relay": normal("it cannot be relayed: the destination is not a member, or the message is too large"),
  "serf-relay-limit": {
    cause: "this node was asked to relay more than 512 responses in one second; lower the relay factor",
  },
  "serf-too-long": { cause: "this Serf message is too long to forward" },
  "serf-queue-full": {
    cause: "more than 4096 events or queries are queued, so the oldest were discarded; send fewer, or batch them",
  },
  "serf-coordinate": { cause: "its network coordinate is invalid" },
  // the envelope of extensions
  "extension-malformed": newer("it is neither a Serf message nor a valid replication message"),
  "extension-stranger": normal("it carries replicated state, but the sender is not currently a known member"),
  "extension-unknown-type": newer("its replication message type is unknown"),
  "terminal-session": normal("it belongs to a session that has ended, or repeats an earlier request"),
  "terminal-limit": { cause: "too many commands are using the gossip port at once; end those that are not needed" },
};

export type HasDropTexts = { readonly dropTexts?: Readonly<Record<string, DropText>> };

/**
 * A reason with a prefix, such as `state: name-invalid`, has the text of the rest unless a feature has one of its own.
 * @param isEncrypted whether this node has an encryption key
 */
export function dropText(reason: string, isEncrypted = true, features: readonly HasDropTexts[] = []): DropText {
  if (reason === "decrypt-failed" && !isEncrypted) {
    return { cause: "it is encrypted, but this node has no encryption key; configure the pool's key on this node" };
  }
  const tables: readonly HasDropTexts[] = [{ dropTexts }, ...features];
  const text = tables.find((table) => Object.hasOwn(table.dropTexts ?? {}, reason))?.dropTexts?.[reason];
  if (text) return text;
  const rest = /^[a-z]+:? (.*)$/.exec(reason)?.[1];
  return rest === undefined ? { cause: "it was refused" } : dropText(rest, isEncrypted, features);
}
