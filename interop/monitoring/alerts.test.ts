/** `promtool test rules` checks `deploy/alerts.yaml`: each alert fires on its fault, and not on similar, harmless samples. */
import { execFile } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { root } from "../../scripts/bootstrap.mjs";
import { prometheus } from "../harness.ts";

const read = (path: string) => readFileSync(join(root, path), "utf8");
const rules: { alert: string; expr: string; for: string }[] = parse(read("deploy/alerts.yaml")).groups[0].rules;

/** A series with its samples during the fault and without it, in promtool's notation. One sample a minute. */
type Input = readonly [series: string, faulty: string, harmless: string];

const CASES: Record<string, readonly Input[]> = {
  HearsayDown: [["up{}", "0x30", "1x28 0 0"]],
  HearsayNoTargets: [["up{}", "1x20 stale", "1x27 stale"]],
  HearsayPoolSplit: [
    ['hearsay_members{status="alive"}', "1x30", "2x27 1 1 1"],
    ['hearsay_members{status="alive",node="b"}', "1x30", "3x30"],
  ],
  HearsayZoneLost: [['hearsay_zones{status="lost"}', "1x30", "0x30"]],
  HearsayMemberFailed: [
    ['hearsay_member_events_total{event="failed"}', "0x20 1x9", "0x10 1x19"],
    // This node restarts, which resets its counter.
    ['hearsay_member_events_total{event="failed",node="b"}', "4x25 0x4", "4x25 0x4"],
    ['hearsay_member_events_total{event="leave"}', "0x30", "0+1x30"],
  ],
  HearsayNodeSlow: [["hearsay_health_score{}", "2x30", "0x25 1x4"]],
  HearsayProbesFailing: [
    ["hearsay_probes_total{}", "0+60x30", "0+60x30"],
    ["hearsay_probe_failures_total{}", "0+1x30", "0x20 5x9"],
  ],
  HearsayPushPullStale: [
    ["hearsay_push_pull_age_seconds{}", "0+60x30", "0+60x30"],
    ['hearsay_members{status="alive"}', "3x30", "1x30"],
  ],
  HearsayQueueStuck: [['hearsay_queue_age_seconds{queue="event"}', "45x30", "5x30"]],
  HearsayWrongKey: [
    ['hearsay_dropped_messages_total{reason="decrypt-failed"}', "0+9x30", "9x30"],
    ['hearsay_dropped_messages_total{reason="unknown-ack"}', "0x30", "0+9x30"],
  ],
  HearsayTicketExpires: [["hearsay_ticket_remaining_seconds{}", "605000-60x30", "700000-60x30"]],
  HearsayRolledBack: [
    ['hearsay_rollout_phase{rollout="app",version="2",phase="back"}', "1x30", "0x30"],
    ['hearsay_rollout_phase{rollout="app",version="2",phase="complete"}', "0x30", "1x30"],
  ],
  HearsayHandlerEventsLost: [["hearsay_handler_events_lost_total{}", "0x25 3x4", "3x30"]],
  HearsayRequestsFailing: [
    ['hearsay_request_errors_total{code="TIMED_OUT"}', "0+1x30", "0x26 7x3"],
    ['hearsay_request_errors_total{code="HANDLER_FAILED"}', "0x30", "0+1x30"],
  ],
  HearsayRequestsSlow: [
    ['hearsay_request_duration_seconds_bucket{handler="a",le="1"}', "0+900x30", "0+995x30"],
    ['hearsay_request_duration_seconds_bucket{handler="a",le="2.5"}', "0+1000x30", "0+1000x30"],
    ['hearsay_request_duration_seconds_bucket{handler="a",le="+Inf"}', "0+1000x30", "0+1000x30"],
  ],
  HearsayMessagesLost: [
    ['hearsay_channel_missed_total{cause="not-kept"}', "0x25 3x4", "3x30"],
    ['hearsay_socket_io_missed_total{cause="not-kept"}', "0x25 3x4", "3x30"],
  ],
  HearsayRateLimitInexact: [["hearsay_rate_limit_fallbacks_total{}", "0+5x30", "0x26 50x3"]],
  HearsayJobFailing: [
    ['hearsay_job_failing{name="report"}', "1x27 stale", "0x26 1x3"],
    // A deploy replaces the node.
    ['hearsay_job_failing{name="report",node="b"}', "_x27 1x3", "0x30"],
  ],
  HearsayHealthReason: [
    ['hearsay_health_reason{code="cache-minority"}', "_x25 1x5", "1x20 stale _x4 1x4"],
    ['hearsay_health_reason{code="job-failed"}', "1x30", "1x30"],
    ['hearsay_health_reason{code="unhealthy",node="b"}', "1x30", "1x30"],
    ['hearsay_health_reason{code="isolated",node="b"}', "1x30", "1x30"],
    ['hearsay_health_reason{code="leaving",node="c"}', "1x30", "1x30"],
  ],
};

/** Adds a healthy target, unless the case describes its own. */
function withTarget(inputs: readonly Input[]): readonly Input[] {
  return inputs.some(([series]) => series === "up{}") ? inputs : [...inputs, ["up{}", "1x30", "1x30"]];
}

test("each rule has a case and a row in docs/production/alerts.md, and uses documented metrics", () => {
  expect(rules.map(({ alert }) => alert)).toEqual(Object.keys(CASES));
  const rows = [...read("docs/production/alerts.md").matchAll(/^\| `(Hearsay\w+)` .* \| (\d+) min \|/gm)];
  expect(rows.map(([, alert, minutes]) => [alert, `${minutes}m`])).toEqual(rules.map((one) => [one.alert, one.for]));
  const metrics = rules.flatMap(({ expr }) => expr.replaceAll("_bucket", "").match(/hearsay_\w+/g) ?? []);
  expect(metrics.filter((name) => !read("docs/production/metrics.md").includes(`| \`${name}\` |`))).toEqual([]);
});

/** The names of the alerts that must fire at a time, as a test of promtool. */
function firingAt(time: string, alerts: readonly string[]) {
  return {
    expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
    eval_time: time,
    exp_samples: alerts.map((alert) => ({ labels: `{alertname="${alert}"}`, value: 1 })),
  };
}

async function testRules(tests: readonly object[], furtherRules = "groups: []"): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "hearsay-alerts-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, "further.yaml"), furtherRules);
  // YAML contains JSON.
  const file = join(folder, "tests.json");
  writeFileSync(file, JSON.stringify({ rule_files: [join(root, "deploy/alerts.yaml"), "further.yaml"], tests }));
  const { stdout } = await promisify(execFile)(join(dirname(prometheus!), "promtool"), ["test", "rules", file]);
  expect(stdout).toContain("SUCCESS");
}

test.skipIf(prometheus === undefined)("promtool test rules", async () => {
  const tests = Object.entries(CASES).flatMap(([alert, inputs]) =>
    [true, false].map((isFaulty) => ({
      name: `${alert} ${isFaulty ? "fires" : "does not fire"}`,
      interval: "1m",
      input_series: withTarget(inputs).map(([series, faulty, harmless]) => ({
        series: series.replace("{", '{job="hearsay",instance="a",'),
        values: isFaulty ? faulty : harmless,
      })),
      promql_expr_test: [firingAt("30m", isFaulty ? [alert] : [])],
    })),
  );
  await testRules(tests);
});

test.skipIf(prometheus === undefined)("the alert of a failure ends, and the page's rule watches the size", async () => {
  const sizeRule = /```yaml\n( *groups:.*?)```/s.exec(read("docs/production/alerts.md"))![1]!;
  /** A member fails in minute 5, and stays listed. A leave in minute 9 undoes its replacement. */
  const afterFailure = (alive: string) =>
    Object.entries({
      "up{}": "1x60",
      'hearsay_member_events_total{event="failed"}': "0x4 1x55",
      'hearsay_members{status="failed"}': "0x4 1x55",
      "hearsay_members_replaced{}": "0x5 1x2 0x51",
      'hearsay_members{status="alive"}': alive,
    }).map(([series, values]) => ({ series: series.replace("{", '{job="hearsay",'), values }));
  const tests = [
    {
      name: "a forced deletion and a scale-down leave a complete Deployment",
      input_series: afterFailure("4x4 3 4x2 3x51"),
      promql_expr_test: [firingAt("6m", ["HearsayMemberFailed"]), firingAt("20m", []), firingAt("60m", [])],
    },
    {
      name: "a member is missing until minute 50",
      input_series: afterFailure("3x4 2x44 3x10"),
      promql_expr_test: [
        firingAt("14m", ["HearsayMemberFailed"]),
        firingAt("49m", ["HearsayPoolTooSmall"]),
        firingAt("50m", []),
      ],
    },
  ];
  await testRules(
    tests.map((one) => ({ ...one, interval: "1m" })),
    sizeRule,
  );
});
