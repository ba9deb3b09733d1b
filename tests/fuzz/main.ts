/** The fuzzer with all of its targets. `instrument.mjs` bundles it; `interop/fuzz.mjs` and `interop/fuzz/decoders.full.test.ts` run it. */
import { pathToFileURL } from "node:url";
import { corpus, Random } from "../../packages/wire/testing/mutate.mjs";
import { decoderTargets } from "./decoders.ts";
import { Fuzzer, type SavedInput, smallestSet, type Target } from "./fuzzer.ts";
import { FuzzedMember } from "./member.ts";
import { type Mode, type Recorded, Scene } from "./scene.ts";

/** @param root the repository, which has the recorded messages of memberlist and Serf */
export function createFuzzer(seed: number, root: string) {
  const modes: readonly Mode[] = ["open", "signed"];
  const scenes = modes.map((mode) => new Scene(mode));
  const recorded = scenes.map((scene) => scene.recorded);
  const vectors = vectorsOf(root);
  const create = () => {
    const random = new Random(seed + 1);
    const members = scenes.map((scene) => new FuzzedMember(scene, random));
    const targets: readonly Target[] = [
      ...decoderTargets(recorded, vectors),
      ...members.flatMap((member, i) => member.targets(modes[i]!)),
    ];
    return { members, targets };
  };
  const { members, targets } = create();
  const fuzzer = new Fuzzer(targets, seed);
  return {
    fuzzer,
    members,
    /** The shortest of the kept inputs that together reach all branches. */
    smallest: () => smallestSet(create().targets, fuzzer.kept()),
    /** What the run has done, as text. */
    report(): string {
      const drops: Record<string, number> = {};
      for (const member of members)
        for (const [reason, count] of Object.entries(member.drops)) drops[reason] = (drops[reason] ?? 0) + count;
      const counts = (of: Readonly<Record<string, number>>) =>
        Object.entries(of)
          .sort(([, a], [, b]) => b - a)
          .map(([name, count]) => `  ${String(count).padStart(9)} ${name}`)
          .join("\n");
      return [
        `branches by target:\n${counts(fuzzer.covered())}`,
        `messages that nodes refused, by reason:\n${counts(drops)}`,
        `refused inputs whose effect was compared: ${members.reduce((sum, { compared }) => sum + compared, 0)}`,
        `most branches run by one input: ${fuzzer.mostBranches}; most array elements: ${fuzzer.mostAllocated}`,
        `largest node: ${Math.max(...members.map(({ largest }) => largest))} values`,
      ].join("\n");
    },
  };
}

/** Saved inputs as text: a line for each, with its target and the bytes in base64. */
export function formatInputs(inputs: readonly SavedInput[]): string {
  return inputs.map(({ target, bytes }) => `${target}: ${Buffer.from(bytes).toString("base64")}\n`).join("");
}

export function parseInputs(text: string): readonly SavedInput[] {
  return text
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => {
      const at = line.lastIndexOf(": ");
      return { target: line.slice(0, at), bytes: Uint8Array.from(Buffer.from(line.slice(at + 2), "base64")) };
    });
}

function vectorsOf(root: string): Recorded {
  const samples = corpus(new URL("interop/vectors/memberlist/", pathToFileURL(`${root}/`)));
  const bytesOf = (wanted: string) => samples.filter(({ kind }) => kind === wanted).map(({ bytes }) => bytes);
  return { packets: bytesOf("packet"), requests: bytesOf("stream"), replies: [] };
}
