/** In the mode `enforce`, only living members change and list the encryption keys. */
import { MessageType } from "@hearsay/core";
import { Identity } from "@hearsay/features/identity/protocol/extension";
import { issueRevocation } from "@hearsay/features/identity/protocol/revocation";
import { issueTicket } from "@hearsay/features/identity/protocol/ticket";
import type { IdentitySettings } from "@hearsay/features/identity/protocol/types";
import type { KeyOperation, KeyOperationResult } from "@hearsay/serf";
import { Reader } from "@hearsay/wire";
import { expect, it } from "vitest";
import { readQuery } from "../../packages/serf/src/model/decode.ts";
import { encodeQuery } from "../../packages/serf/src/model/encode.ts";
import type { Query } from "../../packages/serf/src/model/messages.ts";
import { encodeKeyRequest, readKeyRequest } from "../../packages/serf/src/queries/key-messages.ts";
import type { Facade } from "../facade.ts";
import { type ExtendedNode, ExtendedPool } from "../facade.ts";
import { identities, keyPairOf, signerOf } from "../identities.ts";

const authority = signerOf("authority", 1);
const key = (n: number) => new Uint8Array(16).fill(n);

/** Four members with tickets; those in `unsigned` are plain Serf nodes. */
function scene(mode: IdentitySettings["mode"], unsigned: readonly string[] = []) {
  const signed = identities((name) => ({
    mode,
    trust: { authority: authority.publicKey, unsigned },
    ticket: issueTicket(authority, name, keyPairOf(name).publicKey, 2 ** 47),
  }));
  const pool = new ExtendedPool({
    seed: 2,
    size: 4,
    extensions: (name) => (unsigned.includes(name) ? undefined : { ...signed(name), usesTree: false }),
    machine: (options) => {
      const keys: Uint8Array[] = [key(0)];
      const install = (added: Uint8Array) => void keys.push(added);
      return { ...options, keyring: { install, use() {}, remove() {}, keys: () => keys } };
    },
  });
  for (let i = 0; i < 4; i++) pool.add();
  for (const node of pool.nodes.slice(1)) pool.join(node, pool.nodes[0]!);
  pool.world.run(5000);
  const changes: string[] = [];
  let result: KeyOperationResult | undefined;
  pool.world.onEvent = ({ machine }, event) => {
    if (event.type === "keyring-change") changes.push(`${machine.name} by ${event.from} at ${event.endpoint.address}`);
    if (event.type === "key-result") result = event.result;
  };
  const run = (node: ExtendedNode, operation: KeyOperation, bytes?: Uint8Array) => {
    pool.world.act(node, (machine, now) => machine.keys(operation, bytes, now));
    pool.world.run(10_000);
    return result!;
  };
  const send = (to: ExtendedNode, query: Query) => {
    const packet = to.machine.codec.encode({ type: MessageType.user, payload: encodeQuery(query) });
    pool.world.act(to, (machine, now) => machine.handlePacket({ address: "10.0.9.9", port: 7946 }, packet, now));
    pool.world.run(1000);
  };
  return { pool, nodes: pool.nodes as readonly ExtendedNode[], changes, run, send };
}

const unsignedQuery = (sourceNode: string): Query => ({
  lTime: 9,
  id: 1,
  addr: Uint8Array.of(10, 0, 9, 9),
  port: 7946,
  sourceNode,
  filters: null,
  flags: 2,
  relayFactor: 0,
  timeoutNs: 1e9,
  name: "_serf_install-key",
  payload: encodeKeyRequest(key(9)),
});

it.each(["observe", "enforce"] as const)("a member changes the keys of all members with %s", (mode) => {
  const { nodes, changes, run } = scene(mode);
  expect(run(nodes[1]!, "install", key(1))).toMatchObject({ error: "", responses: 4 });
  expect(changes.sort()).toEqual(nodes.map(({ machine }) => `${machine.name} by node-1 at 10.0.0.2`));
});

it.each(["stranger", "node-0", "node-1"])(
  "an unsigned query in the name of %s is counted and has no effect",
  (name) => {
    const { nodes, changes, send } = scene("enforce", ["node-3"]);
    send(nodes[0]!, unsignedQuery(name));
    expect([changes, nodes[0]!.machine.swim.counters.drops["serf-key-unsigned"]]).toEqual([[], 1]);
  },
);

it("an unsigned query is obeyed with observe", () => {
  const { nodes, changes, send } = scene("observe");
  send(nodes[0]!, unsignedQuery("stranger"));
  expect(changes).toEqual(["node-0 by stranger at 10.0.9.9"]);
});

it("a listed member needs no signature while it lives, and the answers go to its address", () => {
  const { pool, nodes, changes, run, send } = scene("enforce", ["node-3"]);
  expect(run(nodes[3]!, "install", key(1))).toMatchObject({ error: "", responses: 4 });
  changes.length = 0;
  send(nodes[0]!, unsignedQuery("node-3"));
  pool.world.crash(nodes[3]!);
  pool.world.run(30_000);
  send(nodes[0]!, { ...unsignedQuery("node-3"), id: 2 });
  expect(changes).toEqual(["node-0 by node-3 at 10.0.0.4"]);
});

it("a revoked member gets no answers and changes no keys", () => {
  const { pool, nodes, changes, run } = scene("enforce");
  const revocation = issueRevocation(authority, keyPairOf("node-3").publicKey);
  pool.world.act(nodes[0]!, (machine, now) => machine.revokeKey(revocation, now));
  pool.world.run(2000);
  expect(run(nodes[3]!, "list").responses).toBe(1);
  run(nodes[3]!, "install", key(1));
  expect(changes).toEqual(["node-3 by node-3 at 10.0.0.4"]);
});

it("a signature covers the whole query, and a copy has no second effect", () => {
  const { pool, nodes, changes, send } = scene("enforce");
  const [receiver, sender] = nodes as [ExtendedNode, ExtendedNode];
  const plain = { ...unsignedQuery("node-1"), addr: sender.machine.swim.addr };
  const payload = encodeKeyRequest(
    key(9),
    (sender.machine as Facade).scope.get(Identity).keyGuard.sign(encodeQuery(plain)),
  );
  const signed = readQuery(new Reader(encodeQuery({ ...plain, payload }), 1));
  const { signature } = readKeyRequest(payload)!;
  const altered: Partial<Query>[] = [
    { lTime: 10 },
    { id: 2 },
    { port: 1 },
    { name: "_serf_use-key" },
    { sourceNode: "node-2" },
    { flags: 0 },
    { payload: encodeKeyRequest(key(8), signature) },
  ];
  for (const change of altered) send(receiver, { ...signed, ...change });
  expect(receiver.machine.swim.counters.drops["serf-key-unsigned"]).toBe(altered.length);
  send(receiver, signed);
  pool.world.run(60_000);
  send(receiver, signed);
  expect(changes).toEqual(["node-0 by node-1 at 10.0.0.2"]);
});
