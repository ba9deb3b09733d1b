/** Generic wrappers and test doubles, and calls on unions. Only compiled. */
import {
  type Channel,
  type ChannelSubscription,
  createNode,
  type HearsayNode,
  type MemberlistDelegate,
  type NodeState,
  type SharedState,
} from "hearsay";

export const start: typeof createNode = async (options) => {
  const node = await createNode(options);
  return node;
};
export const open = <T>(node: HearsayNode, name: string): Channel<T> => node.channel<T>(name);
export const send = <T>(channel: Channel<T>, value: T) => channel.publish(value);
export const serve = <T, R>(node: HearsayNode, name: string, run: (value: T) => R) => node.handle<T>(name, run);
export const ask = <T, R>(node: HearsayNode, value: T): Promise<R> => node.ring().request("key", "name", value);
export const inferred: Channel<number> extends Channel<infer T> ? T : never = 1;

export async function* values<T>(channel: Channel<T>): AsyncIterable<T> {
  for await (const { value } of channel.subscribe()) yield value;
}

export const channelDouble = <T>(inner: Channel<T>): Channel<T> => ({
  ...inner,
  publish: (value, options) => inner.publish(value, options),
  subscribe: (options) => inner.subscribe(options),
});

export const nodeDouble = (inner: HearsayNode): HearsayNode => ({
  ...inner,
  channel: <T>(name: string) => channelDouble(inner.channel<T>(name)),
});

export const ofEither = (map: NodeState | SharedState) => [map.entries("a"), map.watch("a", { initial: true })];

export async function* fromEither<T>(channel: Channel<T> | Channel<string>): AsyncIterable<T | string> {
  for await (const { value } of channel.subscribe({ self: false })) yield value;
}

export const opened = <T>(channels: Channel<T>[]): ChannelSubscription<T>[] => channels.map((one) => one.subscribe());
export const readyOf = ({ subscribe }: Channel) => subscribe().ready;

export const delegateDouble = (inner: Required<MemberlistDelegate>): MemberlistDelegate => ({
  onMessage: (payload, from) => inner.onMessage(payload, from),
  localState: (join) => inner.localState(join),
  mergeRemoteState: (state, join) => inner.mergeRemoteState(state, join),
  acceptMerge: (members) => inner.acceptMerge(members),
});
export const stateSource = (delegate: MemberlistDelegate): { localState?: (join: boolean) => Uint8Array } => delegate;
