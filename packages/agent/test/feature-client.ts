/** An RPC client with short forms of the features' calls, for tests. */

import type { MsgpackInput } from "@hearsay/wire";
import type { SavedPosition } from "../../features/src/channels/node/channel-api.ts";
import { CHANNEL_OPERATIONS } from "../../features/src/channels/operations.ts";
import { COUNTER_OPERATIONS } from "../../features/src/counters/operations.ts";
import { allEntries } from "../../features/src/state/cli/list.ts";
import type { StateChoice } from "../../features/src/state/cli/place.ts";
import type { JsonValue } from "../../features/src/state/node/state-api.ts";
import { STATE_OPERATIONS } from "../../features/src/state/operations.ts";
import { AGGREGATE_OPERATIONS } from "../../fleet/src/aggregates/operations.ts";
import { readContent, sendFile } from "../../fleet/src/files/cli/transfer.ts";
import { FILE_OPERATIONS } from "../../fleet/src/files/operations.ts";
import type { Operation } from "../src/operations/operation.ts";
import { RpcClient, type RpcClientOptions } from "../src/rpc/client/client.ts";
import { decodeShape, encode } from "../src/rpc/messages/messages.ts";
import { answerOf } from "../src/rpc/messages/operation-messages.ts";

type Choice = Partial<StateChoice>;
type Scoped = Pick<Choice, "scope">;

export type FeatureClient = Awaited<ReturnType<typeof connectClient>>;

export async function connectClient(options: RpcClientOptions) {
  const client = await RpcClient.connect(options);
  const state = client.of(STATE_OPERATIONS);
  const counters = client.of(COUNTER_OPERATIONS);
  const aggregates = client.of(AGGREGATE_OPERATIONS);
  const channels = client.of(CHANNEL_OPERATIONS);
  return Object.assign(client, {
    state: {
      get: (key: string, choice?: Choice) => state.get({ ...choice, key }),
      set: (key: string, value: JsonValue | Uint8Array, given: Choice & { ttl?: number } = {}) =>
        state.set({ ...given, key, value, ttlMs: given.ttl }),
      delete: (key: string, choice?: Choice) => state.delete({ ...choice, key }),
      async *list(choice: Choice = {}) {
        yield* await allEntries(client, choice);
      },
      watch: state.watch,
    },
    counters: {
      add: (name: string, amount?: number, scoped?: Scoped) => counters.add({ name, amount, ...scoped }),
      get: (name: string, scoped?: Scoped) => counters.get({ name, ...scoped }),
      list: async () => (await counters.list()).counters,
    },
    aggregates: {
      set: (name: string, value: number, params?: { roundMs?: number; epochRounds?: number }) =>
        aggregates.set({ name, value, ...params }),
      unset: (name: string) => aggregates.unset({ name }),
      get: (name: string) => aggregates.get({ name }),
      list: async () => (await aggregates.list()).aggregates,
    },
    channels: {
      publish: (name: string, value: JsonValue | Uint8Array, scoped?: Scoped) =>
        channels.publish({ name, value, ...scoped }),
      listen: (name: string, position?: SavedPosition, scoped?: Scoped) =>
        channels.listen({ name, position: position && JSON.stringify(position), ...scoped }),
    },
    files: {
      publish: sendFile.bind(undefined, client),
      read: (choice: { name: string }, size: number) => readContent(client, { ...choice, size }),
      fetch: async (choice: { name: string }, pin: boolean) =>
        (await client.of(FILE_OPERATIONS).fetch({ ...choice, pin })).files[0],
    },
  });
}

/** What the client makes of the body of an answer. */
export const decodeAnswer = (operation: Operation, body: MsgpackInput) =>
  decodeShape(answerOf(operation)!, encode(body));
