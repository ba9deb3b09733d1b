/** V8 compiles the code of a busy channel again if one record has a boxed number where all others have a small integer. */
import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

const built = new URL("../../../../dist/channels/protocol/model/record-buffer.js", import.meta.url);

// A process of its own, because the large numbers of other tests change the layout of all records.
const program = `
  import { RecordBuffer } from ${JSON.stringify(built)};
  const buffer = new RecordBuffer(1);
  const bytes = new Uint8Array(1);
  for (let seq = 1; seq <= 64; seq++) buffer.set(seq, { seq, isEnd: true, bytes, at: 0.5, offset: seq - 1 });
  buffer.pack(64);
  const isPacked = buffer.get(2).bytes !== bytes;
  const areSmall = [buffer.head(2), buffer.get(2)].flatMap(({ seq, offset }) => [%IsSmi(seq), %IsSmi(offset)]);
  console.log(JSON.stringify({ isPacked, areSmall }));`;

test("a packed record has its number and its offset as small integers", () => {
  const flags = ["--allow-natives-syntax", "--input-type=module", "--eval", program];
  const result = JSON.parse(execFileSync(process.execPath, flags, { encoding: "utf8" }));
  expect(result).toEqual({ isPacked: true, areSmall: [true, true, true, true] });
});
