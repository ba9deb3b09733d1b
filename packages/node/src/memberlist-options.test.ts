/** Tests what `createMemberlist` refuses before it opens a socket. */
import { expect, test } from "vitest";
import { createMemberlist } from "./memberlist.ts";
import { errorText, plainText } from "./testing/plain-text.ts";

test("wrong options", async () => {
  const given: readonly object[] = [
    { meta: "text" },
    { meta: new Uint8Array(513) },
    { delegateVersions: [0, 0] },
    { delegateVersions: [0, 256, 0] },
    { delegateVersions: [0, 1.5, 0] },
    { delegateVersions: [2, 3, 1] },
    { delegateVersions: [0, 1, 2] },
    { delegateVersions: "123" },
    { tags: {} },
    { signal: AbortSignal.abort("enough") },
  ];
  const lines: string[] = [];
  for (const options of given) {
    const error = await createMemberlist({ name: "a", bind: "127.0.0.1:0", ...options } as object).then(
      (node) => node.close(),
      errorText,
    );
    lines.push(`${plainText(options).slice(0, 60)}\n  ${error}`);
  }
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    "{"meta":"text"}
      BAD_OPTION meta | meta must be a Uint8Array
    {"meta":"bytes AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA
      META_TOO_LARGE meta | meta must be at most 512 bytes long, received 513 bytes
    {"delegateVersions":[0,0]}
      BAD_OPTION delegateVersions | delegateVersions must be an array of three integers from 0 to 255: [min, max, current], received [0,0]
    {"delegateVersions":[0,256,0]}
      BAD_OPTION delegateVersions | delegateVersions must be an array of three integers from 0 to 255: [min, max, current], received [0,256,0]
    {"delegateVersions":[0,1.5,0]}
      BAD_OPTION delegateVersions | delegateVersions must be an array of three integers from 0 to 255: [min, max, current], received [0,1.5,0]
    {"delegateVersions":[2,3,1]}
      BAD_OPTION delegateVersions | delegateVersions must be [min, max, current] with min <= current <= max, received [2,3,1]
    {"delegateVersions":[0,1,2]}
      BAD_OPTION delegateVersions | delegateVersions must be [min, max, current] with min <= current <= max, received [0,1,2]
    {"delegateVersions":"123"}
      BAD_OPTION delegateVersions | delegateVersions must be an array of three integers from 0 to 255: [min, max, current], received "123"
    {"tags":{}}
      BAD_OPTION tags | unknown option tags
    {"signal":{}}
      ABORTED | starting was aborted"
  `);
});
