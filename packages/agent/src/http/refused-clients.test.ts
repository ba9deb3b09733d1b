/** The log lines about clients that the HTTP API refuses for their token. */
import { expect, test } from "vitest";
import { HttpTest, METRICS_TOKEN, TOKEN } from "../../test/http-server.ts";

const bearer = (token: string) => ({ authorization: `Bearer ${token}` });
const ofDashboard = { "sec-fetch-site": "same-origin" };

/** The log after 10 equal requests, which also have the token in their URL. */
async function logAfter(headers: Record<string, string>): Promise<string[]> {
  await using agent = await HttpTest.start();
  for (let i = 0; i < 10; i++)
    await (await fetch(`${agent.server.url}/v1/members/${TOKEN}?token=${TOKEN}`, { headers })).text();
  return agent.host.logged;
}

test.each([
  [{}, "this agent requires a token; send the header Authorization: Bearer TOKEN"],
  [bearer("guess"), "the token in the Authorization header is not valid for this agent"],
  [{ ...bearer("guess"), ...ofDashboard }, "the token in the Authorization header is not valid for this agent"],
  [bearer(METRICS_TOKEN), "the metrics token opens only /metrics and /v1/targets"],
])("requests with %j cause one line, without a token", async (headers, cause) => {
  expect(await logAfter(headers)).toEqual([`refused GET /v1/members/{name} of HTTP client 127.0.0.1: ${cause}`]);
});

test("the right token and a dashboard that has yet to ask for the token cause no line", async () => {
  expect([await logAfter(bearer(TOKEN)), await logAfter(ofDashboard)]).toEqual([[], []]);
});
