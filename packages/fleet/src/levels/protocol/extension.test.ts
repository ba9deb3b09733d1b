import { Capability, channelMessageType, stateMessageType } from "@hearsay/core";
import type { ZoneScope } from "@hearsay/mesh/model/extension";
import { expect, test } from "vitest";
import { LevelsPort } from "./extension.ts";

test("a node announces data over several zones only for the extensions that it has", () => {
  const wideLettersWith = (...types: number[]) => {
    const scope = { extensions: [{}, ...types.map((type) => ({ types: [type] }))] } as unknown as ZoneScope;
    const letters = new LevelsPort(scope, false).letters();
    return [Capability.wideState, Capability.regionState, Capability.wideChannels].map((one) => letters.includes(one));
  };
  expect(wideLettersWith(stateMessageType)).toEqual([true, true, false]);
  expect(wideLettersWith(channelMessageType)).toEqual([false, false, true]);
});
