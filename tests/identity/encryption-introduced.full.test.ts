/**
 * A running pool of six goes from plain to encrypted messages and to enforced claims. Three members are like Serf agents: they
 * accept only plain messages before their restart, and only encrypted ones after it.
 */

import { Keyring, MemberlistCodec } from "@hearsay/wire";
import { expect, it } from "vitest";
import { nodeCipher } from "../../packages/wire/testing/node-cipher.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities } from "../identities.ts";

const serfs = ["node-0", "node-1", "node-2"];
const ours = ["node-3", "node-4", "node-5"];

/** Settings of a member, and of its next processes. */
interface Stage {
  readonly codec: "plain" | "both" | "encrypted";
  /** Whether a member that signs its claims refuses others without a proof. */
  readonly enforces?: true;
}

class Scene {
  readonly stages = new Map<string, Stage>();
  readonly events: string[] = [];
  readonly pool: ExtendedPool;
  #nonces = 0;

  constructor(seed: number) {
    const signed = identities((name) => ({
      mode: this.#stage(name).enforces ? "enforce" : "observe",
      trust: { unsigned: serfs },
    }));
    this.pool = new ExtendedPool({
      seed,
      size: 6,
      machine: (options) => ({ ...options, codec: this.#codec(this.#stage(options.name).codec) }),
      extensions: (name) => {
        if (serfs.includes(name)) return undefined;
        return this.#stage(name).codec === "plain" ? {} : signed(name);
      },
    });
    for (let i = 0; i < 6; i++) {
      const node = this.pool.add();
      if (i > 0) this.pool.join(node, this.pool.nodes[0]!);
    }
    this.settle();
    this.pool.world.onEvent = ({ machine }, event) => {
      if (/^member-(join|leave|failed|update|reap)$/.test(event.type) && "member" in event)
        this.events.push(`${machine.name}: ${event.type} ${event.member.name}`);
    };
  }

  /** Stops a member as planned, and starts it with other settings after the time that a process needs to start. */
  restart(name: string, stage: Stage, seed: string): void {
    const { world } = this.pool;
    world.stop(this.#node(name));
    world.run(150);
    this.stages.set(name, stage);
    const before = this.events.length;
    this.pool.restart(this.#node(name), this.#node(seed));
    this.settle();
    // The new process learns the member list.
    const own = this.events.splice(before).filter((event) => !event.startsWith(`${name}: member-join`));
    this.events.push(...own);
  }

  settle(): void {
    if (this.pool.world.runUntil(() => this.pool.agreed(), 20_000, 50) === undefined) throw new Error("no agreement");
    this.pool.world.run(20_000);
    expect(this.pool.agreed()).toBe(true);
  }

  #stage(name: string): Stage {
    return this.stages.get(name) ?? { codec: "plain" };
  }

  #node(name: string): ExtendedNode {
    return this.pool.nodes.find(({ machine }) => machine.name === name)!;
  }

  #codec(kind: Stage["codec"]): MemberlistCodec {
    if (kind === "plain") return new MemberlistCodec();
    return new MemberlistCodec({
      keyring: new Keyring([new Uint8Array(16).fill(7)]),
      cipherFactory: nodeCipher,
      nonceSource: (nonce) => new DataView(nonce.buffer, nonce.byteOffset).setUint32(0, ++this.#nonces),
      ...(kind === "both" ? { verifyIncoming: false, verifyOutgoing: false } : {}),
    });
  }
}

it.each([1, 2, 3])("each member sees one update of each member that signs its claims (seed %i)", (seed) => {
  const scene = new Scene(seed);
  for (const name of ours) scene.restart(name, { codec: "both" }, "node-0");
  for (const name of serfs) scene.restart(name, { codec: "encrypted" }, "node-3");
  for (const name of ours) scene.restart(name, { codec: "encrypted", enforces: true }, "node-0");
  const all = [...serfs, ...ours];
  const updates = ours.flatMap((name) =>
    all.filter((other) => other !== name).map((by) => `${by}: member-update ${name}`),
  );
  expect([...scene.events].sort()).toEqual(updates.sort());
});
