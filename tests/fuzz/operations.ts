/** The RPC messages of the features' operations, as targets of the fuzzer. */
import type { OperationTable } from "../../packages/agent/src/operations/operation.ts";
import { partsOf, type Shape } from "../../packages/agent/src/operations/shape.ts";
import { answerOf, requestOf } from "../../packages/agent/src/rpc/messages/operation-messages.ts";
import { CHANNEL_OPERATIONS } from "../../packages/features/src/channels/operations.ts";
import { COUNTER_OPERATIONS } from "../../packages/features/src/counters/operations.ts";
import { IDENTITY_OPERATIONS } from "../../packages/features/src/identity/operations.ts";
import { STATE_OPERATIONS } from "../../packages/features/src/state/operations.ts";
import { TERMINAL_OPERATIONS } from "../../packages/features/src/terminals/operations.ts";
import { AGGREGATE_OPERATIONS } from "../../packages/fleet/src/aggregates/operations.ts";
import { FILE_OPERATIONS } from "../../packages/fleet/src/files/operations.ts";
import { LEVELS_OPERATIONS } from "../../packages/fleet/src/levels/operations.ts";
import { ROLLOUT_OPERATIONS } from "../../packages/fleet/src/rollouts/operations.ts";

const tables: readonly OperationTable[] = [
  AGGREGATE_OPERATIONS,
  CHANNEL_OPERATIONS,
  COUNTER_OPERATIONS,
  FILE_OPERATIONS,
  IDENTITY_OPERATIONS,
  LEVELS_OPERATIONS,
  ROLLOUT_OPERATIONS,
  STATE_OPERATIONS,
  TERMINAL_OPERATIONS,
];

/** The request and the answer of each command. */
export function messageShapes(): (readonly [name: string, shape: Shape])[] {
  return tables.flatMap(({ operations }) =>
    Object.values(operations).flatMap((entry) => {
      if (!("rpc" in entry) || entry.rpc === undefined) return [];
      const { command } = entry.rpc;
      const [request, answer] = [requestOf(entry), "record" in entry ? entry.record : answerOf(entry)];
      return [
        ...(request ? [[command, request] as const] : []),
        ...(answer ? [[`answer to ${command}`, answer] as const] : []),
      ];
    }),
  );
}

/** The names of the fields, and the words of the choices. */
export function wordsOf({ type }: Shape): string[] {
  if (type.kind === "choice") return [...type.words];
  if ("of" in type) return wordsOf(type.of);
  if (type.kind !== "struct") return [];
  return partsOf(type.fields, "rpc").flatMap(([key, shape]) => [
    shape.rpcName ?? key.charAt(0).toUpperCase() + key.slice(1),
    ...wordsOf(shape),
  ]);
}
