/**
 * A scenario with every command, on each layer, as its transcripts are recorded in `history.txt`. If a difference is
 * intended, `npm test -- scenario/history -u` writes the new ones.
 */
import { expect, test } from "vitest";
import { fixedSeeds } from "../../../../tests/seeds.ts";
import { forms, parseScenario } from "./parse.ts";
import { ScenarioResult } from "./result.ts";
import { runScenario } from "./run.ts";

fixedSeeds();

const commands = (layer: string) => `nodes 12 layer ${layer} seed 5 profile local
config suspicion-mult 4
zone 8..11 1
latency zones 0.2 1ms 20ms | 25ms 2ms
warm 0..7
join 8..9 over 2s via 3
join over 1s
until agreed within 60s
latency uniform 1ms 9ms
loss 3%
bursts every 5s for 300ms losing 80%
duplicates 10%
reorder 20% by 30ms
bandwidth 60kB/s queue 16kB
broadcast from 0
broadcast from 3 more words
until heard within 30s
${layer === "memberlist" ? "meta 2..3 version 2" : "tags 2..3 role=db version=2"}
advance 5s
traffic
loss off
bursts off
duplicates off
reorder off
bandwidth off
stall 1 3s
stall 2 400ms every 2s for 6s
block 3 500ms every 3s for 6s
clock 4 +1h
clock 5 -2s
advance 10s
unhealthy 6
until dead 6 within 60s
healthy 6
until agreed within 60s
loss into 7 60%
loss from 8 40%
loss 0 <> 1 100%
advance 15s
heal
cut 0..2 > 3
cut 4 <> 5..6
flip 9 > 10 every 3s down 1s for 9s
advance 15s
mend 0..2 > 3
mend 4 <> 5..6
partition 0..3 | 4..9
until 4..9 see 6 alive within 60s
heal
until agreed within 60s
resets into 1
restart 0,2 down 2s
advance 5s
resets into 1 off
restart 3 with memory
crash 4..5 over 1s
crash host 6
stop 7
leave 8..9 over 1s
until 0 see 6 alive within 90s
members 0
restart 4..9
until agreed within 90s
members 11
expect agreed
expect no false deaths
expect 0 see 12 dead
traffic`;

test("has the recorded effects", async () => {
  const transcripts = ["memberlist", "hearsay"].map((layer) => {
    const text = commands(layer);
    const result = new ScenarioResult(parseScenario(text, "all.txt"), "all");
    for (const _ of runScenario(result)) {
      // Run to the end.
    }
    const points = result.report.plots.flatMap(({ series }) => series.map(({ points }) => points.join(" ")));
    return `${result.text()}Plotted:\n${points.join("\n")}\n`;
  });
  await expect(transcripts.join("\n")).toMatchFileSnapshot("history.txt");
});

test("has every command", () => {
  const used = new Set(
    ["memberlist", "hearsay"].flatMap((layer) => commands(layer).split("\n")).map((line) => line.split(" ")[0]),
  );
  expect(forms.map(({ name }) => name).filter((name) => !used.has(name))).toEqual([]);
});
