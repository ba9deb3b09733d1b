/** Formats a plan as text: aligned columns, readable units, and the source of each formula as a numbered note. */
import { wrap } from "@hearsay/core";
import { usualDeviceGateMs, usualGateMs } from "@hearsay/fleet/rollouts/protocol/device-gate";
import type { Figure, FigureUnit, Limit, Plan, PlanInputs, Report } from "@hearsay/sim";
import { flagOf } from "./plan-flags.ts";

/** Columns to use when the output is not a terminal. */
export const DEFAULT_COLUMNS = 120;
/** The largest pools that have run on real sockets (`bench/README.md`): of real nodes, and of imitated members around one real node. */
const LARGEST_RUN = { real: 2000, imitated: 10_000 } as const;
const LABEL_COLUMNS = 10;
/** The summary mentions the pause of a push/pull from this length on: ms. */
const NOTABLE_PAUSE_MS = 50;
/** The summary rounds resident memory to this step. */
const MEMORY_STEP_BYTES = 10e6;

export function planText(plan: Plan, profile: string, columns = DEFAULT_COLUMNS): string {
  const notes = new Notes();
  const figures = plan.groups.flatMap((group) => group.figures);
  const titleWidth = Math.max(...figures.map((figure) => figure.title.length));
  const valueWidth = Math.max(...figures.map((figure) => figureText(figure).length));
  const formulaWidth = columns - titleWidth - valueWidth - 11;
  // In a narrow terminal the formulas are printed with their sources.
  const inline = formulaWidth >= 30;
  const lines = [heading(plan.inputs, profile), ...answerLines(plan, columns)];
  for (const { title, figures: members } of plan.groups) {
    lines.push("", title);
    for (const figure of members) {
      const fits = inline && figure.formula.length <= formulaWidth;
      const note = notes.add(fits ? figure.source : `${figure.formula}: ${figure.source}`);
      const tail = fits ? `${figure.formula}  ${note}` : note;
      lines.push(`  ${figure.title.padEnd(titleWidth)}  ${figureText(figure).padStart(valueWidth)}  ${tail}`);
    }
  }
  lines.push("", "What is used of each limit, the nearest first");
  lines.push(...limitLines(plan.limits, notes, columns));
  lines.push("", ...wrap(breakText(plan), columns));
  lines.push("", "Notes", ...plan.notes.flatMap((note) => wrap(note, columns, "  ")));
  lines.push("", "Sources", ...notes.lines().flatMap((line) => wrap(line, columns, "  ", 5)));
  return `${lines.join("\n")}\n`;
}

function heading(inputs: PlanInputs, profile: string): string {
  const parts = [
    `${grouped(inputs.nodes)} members`,
    `${profile} profile`,
    `${value(inputs.latencyMs, "ms")} one way`,
    inputs.loss > 0 ? `${significant(100 * inputs.loss)} % loss` : "no loss",
    `names of ${inputs.nameBytes} bytes`,
    inputs.metaBytes > 0 ? `${inputs.metaBytes} bytes of meta` : "no meta",
  ];
  if (inputs.churnPerSecond > 0) parts.push(`${value(60 * inputs.churnPerSecond, "count")} changes a minute`);
  return parts.join(", ");
}

/** The summary at the top of a plan. */
function answerLines(plan: Plan, columns: number): string[] {
  const { detection, groups, zones } = plan;
  const allKnowMs = (group: string) => groups.find(({ key }) => key === group)?.figures[0]?.value;
  const crash = duration(allKnowMs("processCrash")!);
  const loss = duration(allKnowMs("hostLoss") ?? detection.everyone.medianMs);
  const members = zones ? "Within the zone, members" : "All members";
  const answers = {
    Fits: fitText(plan),
    Cost: costText(plan),
    Memory: memoryText(plan),
    ...(zones && { Zones: zonesText(zones) }),
    News: newsText(plan, allKnowMs("userEvent")!),
    Verdict: `${members} know of a crashed process after ${crash}, and of a lost machine after ${loss}. The prediction omits CPU time, so a real pool takes longer.`,
    "Roll-out": rolloutText(),
    Tested:
      `${grouped(LARGEST_RUN.real)} real members have run together on one machine, where they need about one core at rest. ` +
      `One real member has run among ${grouped(LARGEST_RUN.imitated)} imitated ones.`,
  };
  return Object.entries(answers).flatMap(([label, text]) =>
    wrap(text, columns - LABEL_COLUMNS).map((line, i) => (i === 0 ? `${label}:` : "").padEnd(LABEL_COLUMNS) + line),
  );
}

/** A stage of devices takes one period until each device has installed the version, and then the time of the gate. */
function rolloutText(): string {
  const stages = 3;
  const periodMs = 600_000;
  const [members, devices] = [usualGateMs, periodMs + usualDeviceGateMs(periodMs)].map((ms) => (stages * ms) / 60_000);
  return (
    `With default gates, a good version takes about ${members} min on members, and up to ${devices} min on devices that wake every ${periodMs / 60_000} min. ` +
    "`hearsay sim run firmware` adds the transfer of an image."
  );
}

function costText({ bandwidth, limits }: Plan): string {
  const cost = `A member sends ${bytes(bandwidth.totalBytesPerSecond)}/s before compression.`;
  const pauseMs = limits.find(({ key }) => key === "push-pull-pause")?.used ?? 0;
  return pauseMs < NOTABLE_PAUSE_MS ? cost : `${cost} Each push/pull blocks its event loop for ${duration(pauseMs)}.`;
}

function memoryText({ groups }: Plan): string {
  const figures = groups.flatMap((group) => group.figures);
  const rounded = (wanted: string) =>
    Math.round(figures.find(({ key }) => key === wanted)!.value! / MEMORY_STEP_BYTES) * MEMORY_STEP_BYTES;
  const afterJoin = rounded("afterJoinResidentBytes");
  const afterChurn = rounded("afterChurnResidentBytes");
  const growth = afterChurn === afterJoin ? "" : ` after its join, and ${bytes(afterChurn)} after much churn`;
  return (
    `An agent's process takes about ${bytes(afterJoin)}${growth}, without your data. ` +
    `Keep a container's limit above ${bytes(2 * afterChurn)}, because isolate and newer versions of Node.js need more.`
  );
}

function zonesText({
  flatBytesPerSecond,
  taggedBytesPerSecond,
  levelsBytesPerSecond,
}: NonNullable<Plan["zones"]>): string {
  return (
    `At rest, the traffic between zones is ${bytes(flatBytesPerSecond)}/s in a plain pool, ` +
    `${bytes(taggedBytesPerSecond)}/s with the tag zone, and ${bytes(levelsBytesPerSecond)}/s in a federation.`
  );
}

function newsText({ inputs, convergence }: Plan, eventMs: number): string {
  const conditions = [
    ...(inputs.zones > 1 ? ["they have the tag zone"] : []),
    ...(inputs.loss > 0 ? ["no packet is lost"] : []),
  ];
  const proviso = conditions.length > 0 ? `, if ${conditions.join(" and ")}` : "";
  const gossip =
    convergence.everyoneMs === null ? "usually misses some members" : `takes ${duration(convergence.everyoneMs)}`;
  return (
    `A user event reaches all members in ${significant(eventMs)} ms${proviso}. ` +
    `Random gossip, which carries suspicions and the events of Serf agents, ${gossip}.`
  );
}

function fitText({ breaks, inputs }: Plan): string {
  if (breaks?.nodes === inputs.nodes) {
    const { title, setting, beyond } = breaks.limit;
    return `No. The pool exceeds a limit: ${title} (${flagOf(setting)}). Beyond it, ${beyond}.`;
  }
  if (inputs.nodes > LARGEST_RUN.imitated) return "Unknown. The formulas reach no limit, but this size has never run.";
  if (inputs.nodes > LARGEST_RUN.real)
    return "Probably. The pool reaches no limit, but this size has run only with imitated members.";
  return "Yes. The pool reaches no limit of membership or gossip.";
}

function limitLines(limits: readonly Limit[], notes: Notes, columns: number): string[] {
  const rows = limits.map((limit) => [
    limit.title,
    limit.share >= 0.0005 ? `${significant(100 * limit.share)} %` : "0 %",
    `${used(limit.used, limit)} of ${used(limit.available, limit)}`,
    flagOf(limit.setting),
    notes.add(`${limit.formula}: ${limit.source}`),
  ]);
  const lines = columnsOf(rows, [false, true, false, false, false]);
  if (Math.max(...lines.map((line) => line.length)) <= columns) return lines;
  return columnsOf(
    rows.map(([title, share, , setting, note]) => [title!, share!, setting!, note!]),
    [false, true, false, false],
  );
}

/** Rates are printed as rates, which are easier to compare than "1 in N days". */
function used(amount: number, { unit }: Limit): string {
  return unit === "per day" ? `${significant(amount)}/day` : value(amount, unit);
}

function breakText({ breaks, inputs }: Plan): string {
  if (breaks === undefined) return "With these settings nothing breaks up to a million members.";
  const { limit, nodes } = breaks;
  const what = `${limit.title} (${flagOf(limit.setting)}); beyond, ${limit.beyond}`;
  if (nodes === inputs.nodes) return `BREAKS: ${what}.`;
  return `First to break as the pool grows: ${what}. That is at about ${grouped(Number(nodes.toPrecision(2)))} members.`;
}

/** A table of predicted and measured values. */
export function verificationText(report: Report, columns = DEFAULT_COLUMNS): string {
  const table = report.tables[0];
  if (table === undefined || table.rows.length === 0) return "Interrupted before anything was measured.\n";
  const rows = table.rows.map((row) => {
    const unit = row.unit as FigureUnit;
    const difference = row.differencePercent;
    return [
      // Programs find these rows of the JSON by the word "crash", which elsewhere means a crashed process.
      String(row.quantity).replace("crash:", "lost machine:"),
      value(Number(row.predicted), unit),
      value(Number(row.measured), unit),
      typeof difference === "number" ? `${difference > 0 ? "+" : ""}${difference.toFixed(1)} %` : "",
      typeof row.standardError === "number" ? `± ${value(row.standardError, unit)}` : "",
      String(row.explanation ?? ""),
    ];
  });
  const lines = [
    `${table.title}, seed ${report.seed}${report.complete ? "" : " (interrupted)"}`,
    ...columnsOf(
      [["", "predicted", "measured", "difference", "chance", ""], ...rows],
      [false, true, true, true, true, false],
    ),
    ...report.notes.flatMap((note) => ["", ...wrap(note, columns, "  ")]),
  ];
  return `${lines.join("\n")}\n`;
}

/** Numbers the notes. Equal texts share a number. */
class Notes {
  readonly #texts: string[] = [];

  add(text: string): string {
    if (!this.#texts.includes(text)) this.#texts.push(text);
    return `[${this.#texts.indexOf(text) + 1}]`;
  }

  lines(): string[] {
    return this.#texts.map((text, i) => `${`[${i + 1}]`.padEnd(5)}${text}`);
  }
}

function columnsOf(rows: readonly (readonly string[])[], right: readonly boolean[]): string[] {
  const widths = right.map((_, i) => Math.max(...rows.map((row) => row[i]!.length)));
  return rows.map((row) => {
    const cells = row.map((cell, i) => (right[i] ? cell.padStart(widths[i]!) : cell.padEnd(widths[i]!)));
    return `  ${cells.join("  ")}`.trimEnd();
  });
}

function figureText({ value: amount, unit }: Figure): string {
  return amount === null ? "never" : value(amount, unit);
}

/** An amount in a readable unit. */
export function value(amount: number, unit: FigureUnit): string {
  if (!Number.isFinite(amount)) return "never";
  switch (unit) {
    case "bytes":
      return bytes(amount);
    case "bytes/s":
      return `${bytes(amount)}/s`;
    case "packets/s":
      return `${significant(amount)}/s`;
    case "ms":
      return duration(amount);
    case "per second":
      return rate(amount);
    case "per day":
      return perDay(amount);
    case "share":
      return share(amount);
    case "count":
      return amount >= 100 ? grouped(Math.round(amount)) : significant(amount);
  }
}

function bytes(amount: number): string {
  if (amount < 999.5) return `${significant(amount)} B`;
  if (amount < 999_500) return `${significant(amount / 1000)} kB`;
  if (amount < 999.5e6) return `${significant(amount / 1e6)} MB`;
  return `${significant(amount / 1e9)} GB`;
}

function duration(ms: number): string {
  if (ms < 999.5) return `${significant(ms)} ms`;
  if (ms < 120_000) return `${significant(ms / 1000)} s`;
  return `${significant(ms / 60_000)} min`;
}

function rate(perSecond: number): string {
  if (perSecond === 0) return "0/s";
  if (perSecond >= 0.1) return `${significant(perSecond)}/s`;
  if (perSecond * 60 >= 0.1) return `${significant(perSecond * 60)}/min`;
  return `${significant(perSecond * 86_400)}/day`;
}

function perDay(amount: number): string {
  if (amount === 0) return "never";
  if (amount >= 1) return `${value(amount, "count")}/day`;
  const days = 1 / amount;
  if (days < 730) return `1 in ${significant(days)} days`;
  const years = days / 365.25;
  return years < 1e6 ? `1 in ${grouped(Number(years.toPrecision(2)))} years` : "never";
}

function share(amount: number): string {
  if (amount === 0) return "never";
  if (amount >= 0.001) return `${significant(100 * amount)} %`;
  const one = 1 / amount;
  return one < 1e12 ? `1 in ${grouped(Number(one.toPrecision(2)))}` : "never";
}

/** Three significant digits. Less than a millionth counts as 0. */
function significant(amount: number): string {
  if (Math.abs(amount) < 1e-6) return "0";
  const rounded = Number(amount.toPrecision(3));
  return Math.abs(rounded) >= 1000 ? grouped(Math.round(rounded)) : String(rounded);
}

/** `12,345`, whatever the locale. */
function grouped(amount: number): string {
  return String(amount).replace(/\B(?=(\d{3})+(?!\d))/g, ",");
}
