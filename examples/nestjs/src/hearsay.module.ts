import { Global, Inject, Module, type OnApplicationShutdown } from "@nestjs/common";
import { createNode, type HearsayNode } from "hearsay";
import { optionsFromEnv } from "hearsay/app";

/** The injection token of the node. */
export const HEARSAY = Symbol("hearsay");

async function openNode(): Promise<HearsayNode> {
  const node = await createNode({ ...optionsFromEnv(), tags: { role: "web" } });
  await node.ready();
  return node;
}

/** Opens the node before the application serves requests, and leaves the pool after its servers have closed. */
@Global()
@Module({ providers: [{ provide: HEARSAY, useFactory: openNode }], exports: [HEARSAY] })
export class HearsayModule implements OnApplicationShutdown {
  constructor(@Inject(HEARSAY) private readonly node: HearsayNode) {}

  onApplicationShutdown(): Promise<void> {
    return this.node.leave();
  }
}
