/** Tests when a node asks for heartbeats, and how phi reaches the main thread. */
import { Capability } from "@hearsay/mesh/peers/capabilities";
import type { Member } from "@hearsay/node/api/api";
import { expect, test, vi } from "vitest";
import { fakeHost } from "../../../../node/src/testing/fake-host.ts";
import type { PhiApi } from "./detector-api.ts";
import { DetectorCalls } from "./detector-calls.ts";
import { detectorsFeature } from "./feature.ts";
import { collect, copy } from "./mirror.ts";

function api(isExtended = true) {
  const port = { usePhi: vi.fn(), phi: () => (port.usePhi.mock.calls.length > 0 ? 1.5 : undefined) };
  const part = detectorsFeature.api!({ settings: { name: "me", isExtended } } as never, port);
  const member = (capabilities: string = Capability.state) => {
    const made = { name: "a", capabilities } as Member;
    part.complete!(made);
    return made;
  };
  return { port, member, members: part.members as PhiApi };
}

test("reading `phi` for the first time starts heartbeats, copying a member does not", () => {
  const { port, member, members } = api();
  const first = member();
  expect([{ ...first }, member("").phi]).toEqual([{ name: "a", capabilities: Capability.state }, undefined]);
  expect(port.usePhi).not.toHaveBeenCalled();
  expect([first.phi, { ...member() }.phi, members.phi("me"), members.phi("a")]).toEqual([1.5, 1.5, 0, 1.5]);
  expect(port.usePhi).toHaveBeenCalledOnce();
  expect("phi" in api(false).member()).toBe(false);
});

test("the use of phi is announced after the present call, unless the node has closed", async () => {
  const use = vi.fn();
  const { host, commands } = fakeHost({ use });
  new DetectorCalls(host).usePhi();
  expect(use).not.toHaveBeenCalled();
  await Promise.resolve();
  new DetectorCalls(host).usePhi();
  commands.closed = true;
  await Promise.resolve();
  expect(use.mock.calls).toEqual([[1000]]);
});

test("the worker sends phi once a second, and an empty list only once", () => {
  const phis = new Map<string, number>();
  const usePhi = vi.fn();
  const mirror = collect({ phis: () => [...phis], usePhi });
  const main = copy({ tell: mirror.onMessage } as never);
  const sync = (now: number) => {
    const isDue = mirror.isDue(now);
    if (isDue) main.apply(mirror.take(now));
    return [isDue, main.phi("a")];
  };
  main.usePhi();
  expect([usePhi.mock.calls.length, sync(5000)]).toEqual([1, [false, undefined]]);
  phis.set("a", 0.5);
  expect(sync(10_000)).toEqual([true, 0.5]);
  phis.set("a", 2);
  expect([sync(10_999), sync(11_000)]).toEqual([
    [false, 0.5],
    [true, 2],
  ]);
  phis.clear();
  expect([sync(12_000), sync(13_000)]).toEqual([
    [true, undefined],
    [false, undefined],
  ]);
});
