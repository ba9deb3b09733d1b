/**
 * The lab's pools with signed claims or crash reports: complete Hearsay nodes, which `Swim` machines alone are not. They are far larger
 * than the other pools' code, so the page loads them only if they are used.
 */
import type { Signer } from "@hearsay/features/identity/protocol/signer";
import { StateExtension } from "@hearsay/features/state/protocol/extension";
import { runIn } from "@hearsay/sim/pools/extended-pool";
import { SerfCluster } from "@hearsay/sim/scenario/serf-cluster";
import { Digest } from "@hearsay/sim/world/digest";
import type { LabAction } from "./action.ts";
import type { MakeModel } from "./model.ts";
import { PoolModel } from "./pool-model.ts";

export const hearsayModel: MakeModel = (settings, listener) => {
  let starts = 0;
  const extensions = (name: string) =>
    settings.signedClaims
      ? ({ identity: { mode: "enforce", label: "", signer: signerOf(name, ++starts) } } as const)
      : {};
  return new HearsayModel(settings, listener, "hearsay", (pool, notify) => new SerfCluster(pool, notify, extensions));
};

const sharedKey = "lab";

class HearsayModel extends PoolModel<SerfCluster> {
  override act(action: LabAction): void {
    if (action.type === "write") this.#write(action.member, action.value);
    else super.act(action);
  }

  valueAt(member: number): string | undefined {
    const { replica } = this.pool.world.nodes[member]!.machine.scope.get(StateExtension);
    const bytes = replica.getShared(sharedKey)?.value;
    return bytes && String.fromCharCode(...bytes);
  }

  #write(member: number, value: string): void {
    if (!this.pool.runs(member)) return;
    const { world } = this.pool;
    runIn(world, world.nodes[member]!, StateExtension, ({ replica }, now) =>
      replica.setShared(sharedKey, ascii(value), now),
    );
  }
}

/**
 * Signatures for simulated members. Anybody could compute them, but no simulated member does: browsers have Ed25519 only as
 * asynchronous functions, which the machines cannot call.
 */
function signerOf(name: string, start: number): Signer {
  const signatureOf = (bytes: Uint8Array, key: string) => hash(key, String.fromCharCode(...bytes)).repeat(4);
  const publicKey = hash("key", name).padEnd(43, "0");
  let count = 0;
  return {
    publicKey,
    start,
    sign: (bytes) => ascii(signatureOf(bytes, publicKey)),
    verify: (bytes, signature, key) => String.fromCharCode(...signature) === signatureOf(bytes, key),
    hash: (bytes) => ascii(hash("data", String.fromCharCode(...bytes)).repeat(2)),
    randomBytes: (length) => ascii(hash("random", `${name} ${start} ${++count}`)).subarray(0, length),
  };
}

/** 16 hexadecimal digits. */
function hash(...texts: readonly string[]): string {
  const digest = new Digest();
  for (const text of texts) digest.text(text);
  return digest.toString();
}

function ascii(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
