// @ts-check
/**
 * The answers of played members to Hearsay's extensions: they are ready, name their processes, accept watchers and dial back. One replica
 * holds the empty key maps of all of them, and answers the guest's anti-entropy rounds.
 */
import * as core from "@hearsay/core";
import * as dialBack from "../../packages/features/dist/dial-back/protocol/messages.js";
import * as processes from "../../packages/features/dist/processes/protocol/messages.js";
import { encodeDelta, MessageBuilder } from "../../packages/features/dist/state/protocol/codec/encode.js";
import { Section } from "../../packages/features/dist/state/protocol/codec/messages.js";
import { generationHash } from "../../packages/features/dist/state/protocol/maps/process-generations.js";
import { ReplicatedState } from "../../packages/features/dist/state/protocol/replicated-state.js";
import { openEnvelope, Sealer } from "../../packages/mesh/dist/model/envelope.js";
import { exchange } from "./doors.mjs";

/** @import { Door, Reply } from "./doors.mjs" */

/** See `mesh/src/first-sync.ts`. */
const Readiness = { question: 0, yesAndEmpty: 4 };
const generation = Date.now() - 60_000;
const now = () => performance.now();

/** The lowest bits of an id must fit the generation of the member's keys. @param {string} name */
export const processIdOf = (name) => generationHash(name, generation) | 0;

/** @param {Door} door
 *  @param {Uint8Array} body */
function sealed(door, body, from = door.names[0] ?? "") {
  return { type: core.MessageType.user, payload: new Sealer(from).seal(body) };
}

export class Extensions {
  #replica;
  #name;

  /** @param {string} name the member that runs the replica */
  constructor(name) {
    this.#name = name;
    this.#replica = new ReplicatedState({ name, generation, rng: new core.Rng(1), config: { maxPacketBytes: 1180 } });
    this.#replica.start(now(), Date.now());
  }

  /** @param {string} name
   *  @param {core.Endpoint} endpoint
   *  @param {"alive" | "dead"} status */
  setPeer(name, endpoint, status) {
    this.#replica.setPeer(name, endpoint, status, now());
  }

  /** @param {string} owner
   *  @param {Door} door */
  add(owner, { endpoint }) {
    if (owner === this.#name) return;
    this.setPeer(owner, endpoint, "alive");
    const builder = new MessageBuilder(Number.POSITIVE_INFINITY);
    builder.add(Section.deltas, encodeDelta({ owner, generation, from: 0, to: 0, lastGcVersion: 0 }, []));
    this.#replica.handleStreamPush(
      endpoint,
      builder.finish({ mode: "push-pull", initiator: false, rumour: false, roots: undefined }),
      now(),
    );
  }

  /** Returns the answers, one for each packet.
   *  @param {Door} door
   *  @param {Uint8Array} payload */
  onPacket(door, payload) {
    const body = openEnvelope(Uint8Array.from(payload))?.body;
    switch (body?.[0]) {
      case core.readinessMessageType:
        return body[1] === Readiness.question ? [sealed(door, Uint8Array.of(body[0], Readiness.yesAndEmpty))] : [];
      case core.processMessageType: {
        const question = processes.decode(body);
        if (question?.kind !== processes.Kind.question) return [];
        // A question names no receiver, so all members behind the door answer.
        const answer = { kind: processes.Kind.answer, nonce: question.nonce, generation };
        return door.names.map((name) => sealed(door, processes.encode({ ...answer, id: processIdOf(name) }), name));
      }
      case core.stateMessageType: {
        this.#replica.handlePacket(door.endpoint, body, now());
        const answers = [];
        for (let packet = this.#replica.pollPacket(); packet; packet = this.#replica.pollPacket())
          answers.push(sealed(door, packet.bytes));
        return answers;
      }
      default:
        return [];
    }
  }

  /** @param {Door} door
   *  @param {Uint8Array} payload
   *  @param {core.Endpoint} guest
   *  @returns {Promise<Reply>} */
  async onStream(door, payload, guest) {
    const body = openEnvelope(payload)?.body;
    switch (body?.[0]) {
      case core.crashMessageType:
        return "hold";
      case core.stateMessageType: {
        const reply = this.#replica.handleStreamRequest(door.endpoint, body, now());
        return reply && sealed(door, reply);
      }
      case core.streamPushType:
        this.#replica.handleStreamPush(door.endpoint, body.subarray(1), now());
        return undefined;
      case core.dialBackMessageType: {
        const nonce = body.subarray(2, 6);
        const step = (/** @type {number} */ kind) =>
          sealed(door, Uint8Array.of(core.dialBackMessageType, kind, ...nonce));
        door.send(guest, [step(dialBack.Kind.dialBack)]);
        await exchange(guest, step(dialBack.Kind.dialBack));
        return step(dialBack.Kind.tried);
      }
      default:
        return undefined;
    }
  }
}
