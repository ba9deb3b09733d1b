/** A simulated pool whose members have one extension, which sends and records frames. */

import { connectionLimits } from "@hearsay/mesh/connections/connection-limits";
import { ExtendedSerf } from "@hearsay/mesh/extended-serf";
import type { Frame } from "@hearsay/mesh/model/contract";
import type { Extension, ExtensionFactory, ZoneScope } from "@hearsay/mesh/model/extension";
import type { MeshOptions } from "@hearsay/mesh/model/types";
import { withCapabilities } from "@hearsay/mesh/peers/capabilities";
import type { SerfOptions, Tags } from "@hearsay/serf";
import { PoolOfSerfs, type SerfPoolOptions } from "@hearsay/sim/pools/serf-pool";
import { onTestFinished } from "vitest";

export const frameType = 0xfe;

export class Recorder implements Extension {
  readonly frameTypes = [frameType];
  readonly frames: { from: string; id: number; length: number; at: number }[] = [];
  readonly disconnects: { name: string; cause: string; at: number }[] = [];
  isInUse = false;
  letters = () => "sca";
  usesConnection = () => this.isInUse;

  onFrame({ name }: { name: string }, body: Uint8Array, at: number) {
    if (body.length < 5) return false;
    const id = new DataView(body.buffer, body.byteOffset).getUint32(1);
    for (let i = 5; i < body.length; i += 251)
      if (body[i] !== (i & 255)) throw new Error(`frame ${id} is damaged at ${i}`);
    this.frames.push({ from: name, id, length: body.length, at });
    return true;
  }

  onDisconnect(name: string, cause: string, at: number) {
    this.isInUse = false;
    this.disconnects.push({ name, cause, at });
  }
}

const filler = Uint8Array.from({ length: 4_300_000 }, (_, i) => i);

export function sendFrame(scope: ZoneScope, to: string, id: number, length = 5): Frame | undefined {
  const head = Uint8Array.of(frameType, id >>> 24, id >>> 16, id >>> 8, id);
  return scope.connections.send(to, [head, filler.subarray(5, length)]);
}

type Node = FramePool["nodes"][number];
type Own = Partial<MeshOptions> & { extensions?: never; before?: ExtensionFactory[] };

export class FramePool extends PoolOfSerfs<ExtendedSerf, { type: string }> {
  readonly #own: (name: string) => Own;

  constructor(options: Partial<SerfPoolOptions> = {}, own: (name: string) => Own = () => ({})) {
    super({ seed: 1, nameOf: (index) => (index < 26 ? String.fromCharCode(97 + index) : `n${index}`), ...options });
    this.#own = own;
  }

  protected make({ extensions: _, ...options }: SerfOptions) {
    const { before = [], ...own } = this.#own(options.name);
    return new ExtendedSerf({ ...options, ...own }, [...before, () => new Recorder()]);
  }

  protected override tagsOf(_name: string, tags: Tags) {
    return withCapabilities(tags, "scam");
  }

  send(from: Node, to: Node, id: number, length?: number) {
    return this.world.act(from, (machine, now) =>
      machine.run(now, () => sendFrame(machine.scope, to.machine.name, id, length)),
    );
  }
}

/** Lowers a limit until the end of the test. */
export function setLimit(name: keyof typeof connectionLimits, value: number): void {
  const before = connectionLimits[name];
  Object.assign(connectionLimits, { [name]: value });
  onTestFinished(() => void Object.assign(connectionLimits, { [name]: before }));
}

export const recorderOf = (node: Node) => node.machine.scope.get(Recorder);
export const idsAt = (node: Node) => recorderOf(node).frames.map(({ id }) => id);
export const causesAt = (node: Node) => recorderOf(node).disconnects.map(({ cause }) => cause);
