/**
 * Answers of all routes to good and bad requests, with the calls that they cause at the node, as they are recorded in
 * `answers.txt`. After an intended change, `npm test -- http/answers -u` writes the new ones.
 */
import { afterEach, expect, test, vi } from "vitest";
import { examples, show, showReading, showWriteTime } from "../../test/examples.ts";
import { HttpTest } from "../../test/http-server.ts";
import { changeMembers, showCoordinates } from "../../test/members.ts";
import { inZone } from "../../test/pool.ts";
import { ROUTES } from "../../test/routes.ts";
import { Router } from "./router.ts";

const since = new Date("2026-03-01T12:00:00Z");

/** Requests in their order: method and path, and the body if there is one. */
const requests: readonly (readonly [route: string, body?: unknown])[] = [
  ["GET /v1/self"],
  ["GET /v1/members"],
  ["GET /v1/members?status=failed"],
  ["GET /v1/members?tag=role=db"],
  ["GET /v1/members?status=asleep"],
  ["GET /v1/members/db"],
  ["GET /v1/members/nobody"],
  ["GET /v1/members/db/rtt"],
  ["GET /v1/members/db/rtt?from=gone"],
  ["GET /v1/coordinates"],
  ["GET /v1/targets?port=9100"],
  ["GET /v1/targets?port=9100&tag=role=db"],
  ["GET /v1/targets?port-tag=role"],
  ["GET /v1/targets?port=65536"],
  ["GET /v1/targets"],
  ["GET /v1/alive"],
  ["GET /v1/alive?tag=role=db"],
  ["GET /v1/owner/user-7"],
  ["GET /v1/owner/user-7?tag=role=none"],
  ["GET /v1/stats"],
  ["GET /v1/stats/history"],
  ["GET /v1/activity"],
  ["GET /v1/survey"],
  ["GET /v1/health"],
  ["GET /livez"],
  ["GET /readyz"],
  ["GET /v1/reachability"],
  ["POST /v1/join", { addresses: ["10.0.0.2:7946", "10.0.0.4"] }],
  ["POST /v1/join", { addresses: ["10.0.0.2:7946"], replay: true }],
  ["POST /v1/join", { addresses: ["10.0.0.4"] }],
  ["POST /v1/join", { addresses: [] }],
  ["POST /v1/join", { adresses: ["10.0.0.9"] }],
  ["PATCH /v1/tags", { role: "api", rack: null }],
  ["PATCH /v1/tags", { role: 7 }],
  ["POST /v1/members/gone/force-leave"],
  ["POST /v1/members/gone/force-leave?prune=true"],
  ["POST /v1/members/gone/force-leave?prune=perhaps"],
  ["POST /v1/members/nobody/force-leave"],
  ["POST /v1/events", { name: "deploy", payload: "v2" }],
  ["POST /v1/events", { name: "deploy", payloadBase64: "AAE=", coalesce: false }],
  ["POST /v1/events", { name: "deploy", scope: "region" }],
  ["POST /v1/events", { name: "deploy", payloadBase64: "?" }],
  ["POST /v1/events", { name: "deploy", payload: "x".repeat(600) }],
  ["POST /v1/events", "["],
  ["POST /v1/queries/unknown/answer", { payload: "x" }],
  ["PUT /v1/state/load", { value: 1, ttl: 30_000 }],
  ["PUT /v1/state/load", { value: { cpu: 0.5 }, ttlMs: 60_000 }],
  ["PUT /v1/shared/load", { value: 1, ttl: 30_000 }],
  ["PUT /v1/state/blob", { valueBase64: "AAEC" }],
  ["PUT /v1/state/load", {}],
  ["GET /v1/state"],
  ["GET /v1/state?prefix=b"],
  ["GET /v1/state/load"],
  ["GET /v1/state/load?member=db"],
  ["GET /v1/state/load?member=nobody"],
  ["DELETE /v1/state/load"],
  ["DELETE /v1/state/load"],
  ["PUT /v1/shared/mode", { value: "fast" }],
  ["PUT /v1/shared/mode?scope=region", { value: "slow" }],
  ["GET /v1/shared/mode"],
  ["GET /v1/shared/mode?scope=region"],
  ["GET /v1/shared?scope=region&prefix=m"],
  ["DELETE /v1/shared/mode?scope=region"],
  ["GET /v1/shared/none"],
  ["DELETE /v1/shared/mode"],
  ["GET /v1/shared"],
  ["POST /v1/counters/hits", { amount: 3 }],
  ["POST /v1/counters/hits"],
  ["POST /v1/counters/hits", { amount: 0.5 }],
  ["GET /v1/counters/hits"],
  ["GET /v1/counters"],
  ["POST /v1/counters/hits?scope=all", { amount: 5, ttlMs: 60_000 }],
  ["POST /v1/counters/hits", { ttl: 30_000 }],
  ["GET /v1/counters/hits?scope=all"],
  ["GET /v1/counters?scope=all"],
  ["DELETE /v1/counters/hits?scope=all"],
  ["DELETE /v1/counters/hits"],
  ["PUT /v1/aggregates/load", { value: 2 }],
  ["PUT /v1/aggregates/load", { value: 3, roundMs: 500, epochRounds: 20 }],
  ["GET /v1/aggregates/load"],
  ["GET /v1/aggregates/none"],
  ["GET /v1/aggregates"],
  ["DELETE /v1/aggregates/load"],
  ["DELETE /v1/aggregates/load"],
  ["POST /v1/channels/news", { value: [1, 2] }],
  ["POST /v1/channels/news?scope=all", { value: 1 }],
  ["POST /v1/channels/news", { valueBase64: "AAEC", scope: "all" }],
  ["GET /v1/channels"],
  ["GET /v1/keys"],
  ["POST /v1/keys", { key: Buffer.alloc(16, 7).toString("base64") }],
  ["POST /v1/keys", { key: "short" }],
  ["GET /v1/keys?scope=all"],
  ["POST /v1/keys?scope=region", { key: Buffer.alloc(16, 7).toString("base64") }],
  ["POST /v1/keys/0000/use"],
  ["DELETE /v1/keys/0000"],
  ["GET /v1/files"],
  ["GET /v1/files/none"],
  ["GET /v1/files/big"],
  ["GET /v1/files/old"],
  ["GET /v1/files/report?version=1"],
  ["GET /v1/rollouts"],
  ["GET /v1/rollouts/app"],
  ["GET /v1/rollouts/none"],
  ["PUT /v1/rollouts/app", { version: "2", healthy: 0.9 }],
  ["PUT /v1/rollouts/app", { healthy: 0.9 }],
  ["POST /v1/rollouts/app", { change: "pause" }],
  ["POST /v1/rollouts/app", { change: "undo" }],
  ["GET /v1/zones"],
  ["GET /v1/devices"],
  ["GET /v1/identity"],
  ["POST /v1/identity/revocations", { revocation: "text" }],
  ["POST /v1/identity/revocations", {}],
  ["DELETE /v1/identity/members/gone"],
  ["PUT /v1/files/report?scope=region", "content"],
  ["GET /v1/config"],
  ["GET /v1/nothing"],
  ["PUT /v1/members"],
  ["GET /v1/members?colour=red"],
  ["POST /v1/leave"],
];

afterEach(() => vi.useRealTimers());

test("answers of all routes", async () => {
  vi.useFakeTimers({ toFake: ["Date", "performance", "setInterval", "clearInterval"], now: since });
  const calls: string[] = [];
  const keys = [Buffer.alloc(32, 1).toString("base64")];
  const members = [
    inZone("web", { role: "web", rack: "a" }),
    inZone("db", { role: "db" }),
    inZone("ending"),
    { ...inZone("gone"), hasFailed: true as const },
    { name: "far", tags: { zone: "us" }, levels: {} },
  ];
  await using server = await HttpTest.start({ members: members.map((member) => ({ ...member, keys })), calls });
  const { node } = server;
  // Values that depend on the protocol's timing are fixed.
  const steady = { since, incarnation: 1, capabilities: "", reservedTags: {} };
  changeMembers(node, {
    web: steady,
    db: { ...steady, incarnation: 3, capabilities: "sc" },
    ending: { ...steady, state: "suspect", port: 7000, stopping: true, damped: true },
    gone: { ...steady, cause: "connection refused" },
  });
  const { alive } = node;
  node.alive = (tags) => alive(tags).flatMap(({ name }) => (name === "ending" ? [] : node.member(name)!));
  const stats = Object.entries(node.stats()).map(([name, value]) => [name, typeof value === "number" ? 0 : value]);
  node.stats = () => ({ ...Object.fromEntries(stats), drops: {} });
  node.metrics = () => [];
  const place = (x: number) => ({ vec: [x, 0, 0, 0, 0, 0, 0, 0], height: 0.001, error: 0.5, adjustment: 0 });
  showCoordinates(node, { web: place(0), db: place(0.02) });
  const evidence = [{ type: "joined", time: since, from: "web" }];
  node.why = (name) =>
    name === "db" ? ({ member: node.member(name), summary: "alive since 12:00:00", evidence } as never) : undefined;
  node.forceLeave = async () => {};
  show(node, examples(since, "/nowhere"));
  showReading(node);
  showWriteTime(node, since);
  const lines: string[] = [];
  for (const [route, body] of requests) {
    calls.length = 0;
    const answer = await server.ask(route, { body });
    lines.push(`${route}${body === undefined ? "" : ` ${JSON.stringify(body)}`}`);
    lines.push(...calls.map((call) => `  calls ${call}`));
    // The end of a message about wrong JSON comes from Node.js, and differs between its versions.
    const text = answer.body === undefined ? "" : ` ${JSON.stringify(answer.body).replace(/(UTF-8 JSON): .*/, "$1 …")}`;
    lines.push(`  ${answer.status}${text.replace(/"atMs":\d+/, '"atMs":…')}`, "");
  }
  await expect(lines.join("\n")).toMatchFileSnapshot("answers.txt");
});

test("the list above has every route with a JSON answer, or with none", () => {
  const router = new Router(ROUTES);
  const asked = requests.flatMap(([request]) => {
    const [method, path] = request.replace(/\?.*/, "").split(" ") as [string, string];
    try {
      return [router.find(method, path).route];
    } catch {
      return [];
    }
  });
  const missing = ROUTES.filter((route) => !asked.includes(route) && !route.events && !route.textType);
  expect(missing.map(({ path }) => path)).toEqual(["/openapi.json"]);
});
