/** Schemas of parameters that several routes have. */
import * as v from "valibot";
import { described } from "./describe.ts";
import { HttpProblem } from "./problem.ts";

export const tagParameters = v.optional(
  described("Only members with this tag, written `KEY=VALUE`. May be repeated.", v.array(v.string())),
  [],
);

export const scopeField = v.optional(
  described(
    "`zone`: the members of the agent's pool. `region`: the members of its region. `all`: the members of all zones.",
    v.picklist(["zone", "region", "all"]),
  ),
  "zone",
);

/** @throws HttpProblem */
export function tagsOf(parameters: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    parameters.map((parameter) => {
      const at = parameter.indexOf("=");
      if (at < 1) throw new HttpProblem(400, "BAD_REQUEST", `tag must be KEY=VALUE, received "${parameter}"`);
      return [parameter.slice(0, at), parameter.slice(at + 1)];
    }),
  );
}
