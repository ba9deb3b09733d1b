/** Routes for network coordinates and the round-trip times that they predict. */
import * as v from "valibot";
import { described, number, text } from "../base/describe.ts";
import { HttpProblem } from "../base/problem.ts";
import { jsonRoute, type Route } from "../base/route.ts";

const rttMs = number("Estimated round-trip time: ms.");

export const COORDINATE_ROUTES: readonly Route[] = [
  jsonRoute({
    method: "GET",
    path: "/v1/coordinates",
    summary: "Network coordinates of the members that this agent has probed, and the round-trip times from the agent.",
    answer: v.object({
      coordinates: v.array(
        v.object({
          member: v.string(),
          rttMs: v.optional(rttMs),
          vec: described("Position in eight dimensions: s.", v.array(v.number())),
          height: number("Time of the access link: s."),
          adjustment: number("Correction of predicted times: s."),
          error: number("Estimated relative error."),
        }),
      ),
    }),
    run({ host: { node } }) {
      const coordinates = node.members().flatMap(({ name }) => {
        const coordinate = node.coordinate(name);
        if (coordinate === undefined) return [];
        const { vec, height, adjustment, error } = coordinate;
        const rtt = node.rtt(name);
        const estimate = rtt !== undefined && Number.isFinite(rtt) ? { rttMs: rtt } : {};
        return [{ member: name, ...estimate, vec: [...vec], height, adjustment, error }];
      });
      return { coordinates };
    },
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/members/{name}/rtt",
    summary: "Estimated round-trip time between two members.",
    query: v.object({ from: v.optional(text("The other member. Default: the agent.")) }),
    answer: v.object({ rttMs }),
    run({ host: { node }, params: { name = "" }, query: { from = node.name } }) {
      const unknown = [name, from].find((each) => node.member(each) === undefined);
      if (unknown !== undefined) throw new HttpProblem(404, "UNKNOWN_MEMBER", `unknown member "${unknown}"`);
      const rtt = node.rtt(name, from);
      if (rtt === undefined || !Number.isFinite(rtt)) {
        const problem = `the network coordinates of "${name}" and "${from}" are missing or incompatible`;
        throw new HttpProblem(404, "NO_COORDINATE", problem);
      }
      return { rttMs: rtt };
    },
  }),
];
