/** Routes that read the member list. */
import { historyOf } from "@hearsay/node/members/history";
import { firstList } from "@hearsay/node/port/join-wait";
import { hasTags } from "@hearsay/node/selection/owner-rule";
import * as v from "valibot";
import { described } from "../base/describe.ts";
import { explanationJson, explanationSchema, memberJson, memberSchema } from "../base/json.ts";
import { tagParameters, tagsOf } from "../base/parameters.ts";
import { HttpProblem } from "../base/problem.ts";
import { jsonRoute, type Route, streamRoute } from "../base/route.ts";

const STATUSES = ["alive", "leaving", "left", "failed"] as const;

const membersSchema = v.object({ members: v.array(memberSchema) });

export const MEMBER_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/members",
    summary: "All members that the agent knows, in name order.",
    query: v.object({
      status: v.optional(
        described("Only members with this status.", v.picklist(STATUSES, `must be one of ${STATUSES.join(", ")}`)),
      ),
      tag: tagParameters,
    }),
    answer: membersSchema,
    async run({ host: { node }, query: { status, tag } }) {
      const tags = tagsOf(tag);
      const members = (await historyOf(node).members()).filter((member) => hasTags(member, tags));
      return { members: members.filter((member) => !status || member.status === status).map(memberJson) };
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/members/{name}",
    summary: "One member, with the evidence for its status.",
    answer: explanationSchema,
    async run({ host: { node }, params: { name = "" } }) {
      const explanation = await historyOf(node).why(name);
      if (explanation === undefined) {
        throw new HttpProblem(404, "UNKNOWN_MEMBER", `no current or former member is named "${name}"`);
      }
      return explanationJson(explanation);
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/self",
    summary: "The agent's own member.",
    answer: memberSchema,
    run: ({ host: { node } }) => memberJson(node.local()),
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/alive",
    summary: "The other members that can take requests: alive, not suspected and not about to stop.",
    query: v.object({ tag: tagParameters }),
    answer: membersSchema,
    async run({ host: { node }, query, signal }) {
      const tags = tagsOf(query.tag);
      await firstList(node, signal);
      return { members: node.alive(tags).map(memberJson) };
    },
  }),
  streamRoute({
    method: "GET",
    path: "/v1/alive-changes",
    summary: "Streams the answer of `GET /v1/alive`: at once, and whenever its names, addresses or tags change.",
    query: v.object({ tag: tagParameters }),
    events: { alive: membersSchema },
    async stream({ host: { node }, query, signal }, stream) {
      const tags = tagsOf(query.tag);
      await firstList(node, signal);
      for await (const members of node.watchAlive(tags, { signal }))
        await stream.send("alive", { members: members.map(memberJson) });
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/owner/{key}",
    summary: "The member that owns a key, chosen by rendezvous hashing among the members with the given tags.",
    query: v.object({ tag: tagParameters }),
    answer: memberSchema,
    async run({ host: { node }, params: { key = "" }, query, signal }) {
      const tags = tagsOf(query.tag);
      await firstList(node, signal);
      const owner = node.owner(key, tags);
      if (owner === undefined)
        throw new HttpProblem(404, "NO_OWNER", "no live member has these tags, or all have drained their ring");
      return memberJson(owner);
    },
  }),
];
