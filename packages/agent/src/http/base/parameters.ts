/** Schemas of parameters that several routes have. */
import * as v from "valibot";
import { described, text } from "./describe.ts";
import { HttpProblem } from "./problem.ts";

/** `true` or `false`. */
export const switchParameter = v.pipe(
  v.picklist(["true", "false"], "want true or false"),
  v.transform((word) => word === "true"),
);

export const tagParameters = v.optional(
  described("Only members with this tag, written `KEY=VALUE`. May be repeated.", v.array(v.string())),
  [],
);

/** @throws HttpProblem */
export function tagsOf(parameters: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    parameters.map((parameter) => {
      const at = parameter.indexOf("=");
      if (at < 1) throw new HttpProblem(400, "BAD_REQUEST", `tag: "${parameter}" is not a tag; write KEY=VALUE`);
      return [parameter.slice(0, at), parameter.slice(at + 1)];
    }),
  );
}

export const prefixParameter = v.optional(text("Only keys that begin with this text."), "");

/** Of shared keys and counters. */
export const scopeParameter = v.optional(
  described(
    "`zone`: those of the agent's pool. `region`: those of all zones in its region. `all`: those of all zones.",
    v.picklist(["zone", "region", "all"]),
  ),
  "zone",
);

/** The id in the header `Last-Event-ID`, for clients that cannot set headers. */
export const afterParameter = v.optional(text("Id of the last event received; as the header `Last-Event-ID`."));

/** Data of the event `missed`, which streams send where events are missing. */
export const missedSchema = v.object({ reason: text("What is missing, and why.") });
