/**
 * The two kinds of node, in this thread and isolated, for tests that both must pass. The worker thread needs a file to load, so
 * the isolated node comes from the built package, and its tests are skipped without a build.
 */

import { existsSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { isStarting } from "@hearsay/mesh/peers/capabilities";
import type { HearsayNode, NodeOptions } from "hearsay/api";
import { createNode } from "hearsay/node";
import { loopback } from "../../../../tests/loopback.ts";
import type { UserEvent } from "../api/serf-api.ts";
import { until } from "./fake-machine.ts";

type Create = typeof createNode;

/** The bundle, whose worker starts much sooner than one that loads each compiled module. */
const built = fileURLToPath(new URL("../../../../dist/index.cjs", import.meta.url));
const createBuilt: Create = async (options) => {
  // With `import`, vitest would compile the bundle again.
  const { createNode: create } = createRequire(import.meta.url)(built) as { createNode: Create };
  return create(options);
};

export interface Variant {
  readonly where: string;
  readonly isolate: boolean;
  readonly create: Create;
  /** Whether the tests are skipped because there is no build. */
  readonly missing: boolean;
}

export const variants: readonly Variant[] = [
  { where: "in this thread", isolate: false, create: createNode, missing: false },
  { where: "isolated (built package)", isolate: true, create: createBuilt, missing: !existsSync(built) },
];

/** Starts nodes of one kind on loopback with short timings, and closes them together. */
export class Nodes {
  readonly open: HearsayNode[] = [];
  readonly #variant: Variant;

  constructor(variant: Variant) {
    this.#variant = variant;
  }

  async start(name: string, options: NodeOptions = {}): Promise<HearsayNode> {
    const config = { probeIntervalMs: 200, probeTimeoutMs: 80, gossipIntervalMs: 20 };
    const { isolate, create } = this.#variant;
    const node = await create({ name, bind: `${loopback}:0`, profile: "local", config, isolate, ...options });
    this.open.push(node);
    return node;
  }

  /** Starts a pool whose members all know each other, and have ended their starts. The first node is the seed of the others. */
  async pool(names: readonly string[], options: (name: string) => NodeOptions = () => ({})) {
    const all: HearsayNode[] = [];
    for (const name of names) {
      all.push(await this.start(name, { seeds: all.slice(0, 1).map(at), ...options(name) }));
    }
    const serving = (node: HearsayNode) => node.members().filter(({ reservedTags }) => !isStarting(reservedTags));
    await until(() => all.every((node) => serving(node).length === names.length), "company");
    return all as [HearsayNode, HearsayNode, HearsayNode];
  }

  async close(): Promise<void> {
    await Promise.all(this.open.splice(0).map((node) => node.close()));
  }
}

export const at = (node: HearsayNode): string => `${node.address}:${node.port}`;

/** The outcome of a call in one word: `resolved`, the code of its error, or `threw` and the code. */
export function outcome(act: () => Promise<unknown> | undefined): Promise<string> {
  try {
    return Promise.resolve(act()).then(
      () => "resolved",
      (error: { code: string }) => error.code,
    );
  } catch (error) {
    return Promise.resolve(`threw ${(error as { code: string }).code}`);
  }
}

export const text = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** The user events that a node emits from now on, one line each. */
export function eventsAt(node: HearsayNode): string[] {
  const seen: string[] = [];
  node.on("user-event", ({ name, payload, coalesce }: UserEvent) =>
    seen.push(`${name} ${text(payload)}${coalesce ? " (coalesce)" : ""}`),
  );
  return seen;
}
