import { afterEach, expect, test, vi } from "vitest";
import { MemberPin } from "./member-pin.ts";

afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** A balancer that goes round. Every member answers with data, whichever member the request names. */
function balance(members: readonly (string | null)[]): void {
  let turn = 0;
  vi.stubGlobal("fetch", (_: string, { signal }: RequestInit) => {
    const name = members[turn++ % members.length]!;
    if (name === "frozen") return new Promise((_, reject) => signal!.addEventListener("abort", reject));
    return Promise.resolve(new Response(name, { headers: name ? { "hearsay-member": encodeURIComponent(name) } : {} }));
  });
}

test("requests at the same time all get the answer of one member", async () => {
  balance(["wéb", "b", "c"]);
  const pin = new MemberPin(undefined);
  const answers = await Promise.all([1, 2, 3, 4].map(async () => (await pin.fetch("v1/self", {}))?.text()));
  expect(answers).toEqual(["wéb", "wéb", "wéb", "wéb"]);
});

test.each([[["a", "b"]], [[null]]])("the page of member c accepts no answer of %j", async (members) => {
  balance(members);
  expect(await new MemberPin("c").fetch("v1/self", {})).toBeUndefined();
});

test("a frozen member delays a request, and two end it", async () => {
  vi.useFakeTimers();
  balance(["frozen", "a", "frozen", "frozen"]);
  const pin = new MemberPin("a");
  for (const expected of [200, "rejected"]) {
    const result = pin.fetch("v1/self", {}).then(
      (response) => response?.status,
      () => "rejected",
    );
    await vi.advanceTimersByTimeAsync(6000);
    expect(await result).toBe(expected);
  }
});
