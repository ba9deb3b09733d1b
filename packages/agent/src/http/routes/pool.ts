/** Routes that change the agent's membership: join, leave, force-leave and tags. */
import { isListed } from "@hearsay/node/members/history";
import * as v from "valibot";
import { joinErrorText, oneLine } from "../../rpc/commands/join-error.ts";
import { described, integer, switchParameter, valuesByName } from "../base/describe.ts";
import { memberJson, memberSchema } from "../base/json.ts";
import { HttpProblem } from "../base/problem.ts";
import { emptyRoute, jsonRoute, type Route } from "../base/route.ts";

export const POOL_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "POST",
    path: "/v1/join",
    summary:
      "Joins a pool through the given addresses. Responds after trying them all, with an error if no address answered.",
    body: v.strictObject({
      addresses: described(
        "`HOST`, `HOST:PORT` or `srv:NAME`.",
        v.pipe(v.array(v.string()), v.minLength(1, "must contain at least one address")),
      ),
      replay: v.optional(
        described("Deliver the user events from before the join that the members remember.", v.boolean()),
        false,
      ),
    }),
    answer: v.object({
      contacted: integer("Number of addresses that answered."),
      failures: v.array(v.object({ address: v.string(), error: v.string() })),
    }),
    async run({ host, body: { addresses, replay } }) {
      const { contacted, failures } = await host.join(addresses, replay);
      if (contacted === 0) throw new HttpProblem(502, "JOIN_FAILED", oneLine(joinErrorText(failures)));
      return { contacted, failures: failures.map(({ address, error }) => ({ address, error })) };
    },
  }),
  emptyRoute({
    method: "POST",
    path: "/v1/leave",
    summary: "Leaves the pool gracefully, which can take seconds, and stops the agent.",
    async run({ host, after }) {
      await host.leave();
      after(() => host.afterLeave());
    },
  }),
  emptyRoute({
    method: "POST",
    path: "/v1/members/{name}/force-leave",
    summary: "Marks a failed member as left.",
    query: v.object({
      prune: described("Also remove the member from the list.", v.optional(switchParameter, "false")),
    }),
    async run({ host, params: { name = "" }, query: { prune } }) {
      if (!(await isListed(host.node, name))) {
        throw new HttpProblem(404, "UNKNOWN_MEMBER", `unknown member "${name}"`);
      }
      await host.forceLeave(name, prune);
    },
  }),
  jsonRoute({
    method: "PATCH",
    path: "/v1/tags",
    summary: "Changes the agent's tags. A null value removes a tag; omitted tags are unchanged.",
    body: valuesByName(v.nullable(v.string())),
    answer: memberSchema,
    async run({ host, body }) {
      const entries = Object.entries(body);
      const set = entries.filter((entry): entry is [string, string] => entry[1] !== null);
      const removed = entries.filter(([, value]) => value === null).map(([key]) => key);
      await host.changeTags(Object.fromEntries(set), removed);
      return memberJson(host.node.local());
    },
  }),
];
