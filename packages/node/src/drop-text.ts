/** Texts for the drop reasons in the log: the problem, its likely cause and the remedy. */
import type { DropReason } from "@hearsay/core";
import type { StateDropReason } from "@hearsay/features/state/protocol/types";
import type { ExtensionDropReason } from "@hearsay/mesh/types";
import type { SerfDropReason } from "@hearsay/serf";

export interface DropText {
  /** Ends the sentence "dropped a message from 10.0.0.1:7946: …". */
  readonly cause: string;
  /** The reason also occurs in healthy pools, and is logged at level debug only. */
  readonly isNormal?: true;
}

const normal = (cause: string): DropText => ({ cause, isNormal: true });
const damaged = (what: string): DropText => ({
  cause: `${what}: it was damaged, or another program sent it to this port`,
});
const newer = (what: string): DropText => ({ cause: `${what}; is that member of a newer version?` });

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
  // replicated state, counters, aggregates
  "extension-malformed": newer("this message is not Serf's, and replicated state cannot read it"),
  "extension-stranger": normal(
    "it is about replicated state, but its sender is not a member here: not yet, or no longer",
  ),
  "extension-unknown-type": newer("this kind of message about replicated state is unknown"),
};

/**
 * Texts for reasons that are counted with a prefix, such as `state: delta-gap`. Reasons that memberlist's layer also has are
 * explained there.
 */
const stateTexts: Readonly<Record<Exclude<StateDropReason, DropReason>, DropText>> = {
  "delta-gap": normal("an earlier packet with keys of this member was lost; the next exchange brings both"),
  "unknown-owner": normal("these keys belong to a member that is not known here: not yet, or no longer"),
  "generation-ahead": {
    cause: "a member's start time is more than a year ahead of this node's clock; compare the clocks",
  },
  "too-many-keys": { cause: "a member's map, or the shared one, has more keys than this node keeps; delete some" },
  "too-many-bytes": {
    cause: "a member's map, or the shared one, has more bytes than this node keeps; delete some keys",
  },
  "clock-drift": { cause: "a shared key was written by a clock that is ahead of this node's; compare the clocks" },
  "clock-behind": {
    cause:
      "a shared key had expired when it arrived, because its writer's clock is behind this node's; compare the clocks",
  },
  leftover: normal("this shared key was deleted while the sender was away"),
  "rates-unexpected": normal("this exchange is over: the answer came late, or twice"),
  "beat-unknown": normal("this heartbeat is of a process that has just started, or has been replaced"),
  "beat-ambiguous": normal("this short heartbeat fits several members; the long form follows"),
  "beat-leap": normal("this heartbeat is out of order; the next one decides"),
  "outbox-full": normal("too much waits to be sent; the next exchange brings it"),
};

const otherTexts: Readonly<Record<string, DropText>> = {
  // `Conditions` logs a separate warning.
  "state: clock-refused": normal("the peer refuses this node's shared keys: this node's clock is ahead"),
  "counters: gap": normal("earlier news of this counter was lost; it is sent again"),
  "counters: full": { cause: "the pool has more counters, or processes that count, than this node keeps" },
  "counters: own": normal("this node's own counts came back from before its restart"),
  "counters: malformed": newer("this message about counters cannot be read"),
  "counters: unsent": normal("too much waits to be sent; it is asked for again"),
  "channels: full": {
    cause:
      "the members of this zone use more than 1023 channels of several zones, and its bridges take part in no more; use fewer",
  },
  "channels: malformed": newer("this message of a channel cannot be read"),
  "channels: unsent": normal("too much waits to be sent; the next comparison brings it"),
  // The log has a line of its own for each of the first nine, see `event-log.ts`.
  "claims: no-key": normal("a claim about a member without a key"),
  "claims: other-key": normal("a process uses a member's name with another key"),
  "claims: revoked": normal("a process uses a revoked key"),
  "claims: not-listed": normal("a process uses a name that is not listed"),
  "claims: no-ticket": normal("a process has no admission ticket"),
  "claims: ticket-expired": normal("a process has an expired admission ticket"),
  "claims: ticket-invalid": normal("a process has a ticket for another name or key, or from another authority"),
  "claims: no-answer": normal("a member did not prove a claim about itself"),
  "claims: denied": normal("a member denies a claim about itself"),
  "claims: invalid": { cause: "the signature of a claim is wrong; was it forged?" },
  "claims: surplus": { cause: "more signed claims arrived in a second than this node checks" },
  "claims: data-unsigned": normal("keys or counts of a member came without its signature; signed ones follow"),
  "claims: data-invalid": { cause: "the signature of a member's keys or counts is wrong; were they forged?" },
  "claims: data-surplus": { cause: "more signed keys and counts arrived in a second than this node checks" },
  "levels: queue-full": { cause: "more events or queries for other zones wait than a bridge keeps; send fewer" },
  "levels: too-long": {
    cause: "an event for all zones is longer than a bridge may send; set the same userEventSizeLimit everywhere",
  },
  "levels: malformed": newer("this message of a bridge cannot be read"),
  "levels: aggregates-full": {
    cause:
      "the reports of a bridge have no space for all aggregates over several zones; close some, or shorten their names",
  },
  "levels: no-bridge": normal("a report about other zones came from a member that is not known as a bridge"),
  "aggregates: unknown": normal("this node takes no part in that aggregate"),
  "aggregates: unsent": normal("too much waits to be sent; the next exchange makes up for it"),
  "aggregates: malformed": newer("this message about aggregates cannot be read"),
  "aggregates: leaps": { cause: "an aggregate's epoch is impossibly far ahead; was it forged?" },
  "aggregates: unconfirmed": normal("a new epoch of this aggregate was announced by one member only so far"),
  "aggregates: implausible": { cause: "a member's value is outside the limits that this node's aggregate has" },
  "aggregates: forgotten": normal("too many exchanges of this aggregate in one epoch; the oldest are forgotten"),
};

const unknownText: DropText = { cause: "it was refused" };

/** @param isEncrypted whether this node has an encryption key */
export function dropText(reason: string, isEncrypted = true): DropText {
  if (reason === "decrypt-failed" && !isEncrypted) {
    return { cause: "it is encrypted, but this node has no encryption key; give it the pool's key" };
  }
  if (reason.startsWith("levels ")) return dropText(reason.slice("levels ".length), isEncrypted);
  if (Object.hasOwn(otherTexts, reason)) return otherTexts[reason]!;
  const [, word = reason] = /^state: (.*)$/.exec(reason) ?? [];
  const texts: Readonly<Record<string, DropText>> = word === reason ? dropTexts : { ...dropTexts, ...stateTexts };
  return Object.hasOwn(texts, word) ? texts[word]! : unknownText;
}
