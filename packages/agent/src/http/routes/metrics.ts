/** Routes for Prometheus: the metrics, and the members as targets of its HTTP service discovery. */
import { formatEndpoint } from "@hearsay/core";
import { METRICS_CONTENT_TYPE } from "@hearsay/node/metrics/text";
import { firstList } from "@hearsay/node/port/join-wait";
import * as v from "valibot";
import { described, switchParameter, valuesByName } from "../base/describe.ts";
import { tagParameters, tagsOf } from "../base/parameters.ts";
import { HttpProblem } from "../base/problem.ts";
import { jsonRoute, type Route, textRoute } from "../base/route.ts";

const isPort = (text: string) => /^[1-9]\d{0,4}$/.test(text) && Number(text) <= 65535;

export const METRICS_ROUTES: readonly Route[] = [
  textRoute({
    method: "GET",
    path: "/metrics",
    summary: "Metrics in Prometheus' text format.",
    isForPrometheus: true,
    query: v.object({
      "serf-names": described(
        "Add the metrics of Serf and memberlist, under their names.",
        v.optional(switchParameter, "false"),
      ),
    }),
    textType: METRICS_CONTENT_TYPE,
    run: ({ host, query }) => host.metrics({ serfNames: query["serf-names"] }),
  }),
  jsonRoute({
    method: "GET",
    path: "/v1/targets",
    summary: "The members that have not left, as targets for Prometheus' HTTP service discovery.",
    isForPrometheus: true,
    query: v.object({
      port: v.optional(described("The port to scrape.", v.string())),
      "port-tag": v.optional(
        described("A tag whose value replaces `port`. Members without a port are left out.", v.string()),
      ),
      tag: tagParameters,
    }),
    answer: v.array(v.object({ targets: v.array(v.string()), labels: valuesByName(v.string()) })),
    async run({ host: { node }, query: { port, "port-tag": portTag, tag }, signal }) {
      if (port === undefined ? portTag === undefined : !isPort(port))
        throw new HttpProblem(400, "BAD_REQUEST", "port must be an integer from 1 to 65535, unless port-tag is set");
      const wanted = Object.entries(tagsOf(tag));
      await firstList(node, signal);
      return node.members().flatMap(({ name, address, status, tags }) => {
        const own = portTag !== undefined && Object.hasOwn(tags, portTag) ? tags[portTag]! : (port ?? "");
        if (status === "left" || !isPort(own) || wanted.some(([key, value]) => tags[key] !== value)) return [];
        const labels: Record<string, string> = { __meta_hearsay_name: name, __meta_hearsay_status: status };
        for (const [key, value] of Object.entries(tags))
          labels[`__meta_hearsay_tag_${key.replace(/\W/g, "_")}`] = value;
        return { targets: [formatEndpoint({ address, port: Number(own) })], labels };
      });
    },
  }),
];
