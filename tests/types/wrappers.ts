/** Generic wrappers and test doubles, as programs for 0.4.0 have them. Only compiled. */
import {
  type Channel,
  type ChannelMessage,
  type ChannelSubscription,
  createNode,
  type HearsayNode,
  type Memberlist,
  type MemberlistDelegate,
  type NodeState,
  type SharedState,
  type StateChange,
  type StateValue,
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

function wrapped<T>(inner: ChannelSubscription<T>): ChannelSubscription<T> {
  return {
    ready: inner.ready,
    position: inner.position,
    close: () => inner.close(),
    next: (): Promise<IteratorResult<ChannelMessage<T>>> => inner.next(),
    [Symbol.asyncIterator]: () => inner,
  };
}

export const channelDouble = <T>(inner: Channel<T>): Channel<T> => ({
  ...inner,
  publish: (value, options) => inner.publish(value, options),
  subscribe: (options) => wrapped(inner.subscribe(options)),
});

export const nodeDouble = (inner: HearsayNode): HearsayNode => ({
  ...inner,
  channel: <T>(name: string) => channelDouble(inner.channel<T>(name)),
});

export const renamed = <T>(node: HearsayNode, inner: Channel<T>): Channel<T> => ({
  ...inner,
  subscribe(options) {
    return wrapped(node.channel<T>(this.name).subscribe(options));
  },
});

export abstract class Inbox<T> implements Pick<Channel<T>, "subscribe"> {
  abstract subscribe(): ChannelSubscription<T>;
}

export function spy(node: HearsayNode): ReturnType<Channel["subscribe"]> {
  const channel = node.channel("a");
  // Without `strict`, `bind` returns `any`, and overloads give no context from which to infer the type.
  const subscribe: Channel["subscribe"] = channel.subscribe.bind(channel);
  channel.subscribe = (options) => wrapped(subscribe(options));
  return wrapped(subscribe());
}

export const stateDouble = (inner: NodeState, change: StateChange): NodeState => ({
  ...inner,
  entries: (prefix) => [{ key: prefix ?? "", value: 1 }],
  async *watch(prefix) {
    yield { ...change, key: prefix ?? "", dropped: 0 };
  },
});

export function reads(shared: SharedState, state: NodeState, all: ReturnType<NodeState["entries"]>): StateValue[] {
  const [{ value }] = state.entries();
  const entries = [...all, ...["a"].flatMap(shared.entries), ...["a"].flatMap(state.entries)];
  return [value, ...entries.map((entry) => entry.value)];
}

export const ofEither = (map: NodeState | SharedState) => [map.entries("a"), map.watch("a", { initial: true })];

export async function* fromEither<T>(channel: Channel<T> | Channel<string>): AsyncIterable<T | string> {
  for await (const { value } of channel.subscribe({ self: false })) yield value;
}

export const opened = <T>(channels: Channel<T>[]): ChannelSubscription<T>[] => channels.map((one) => one.subscribe());
export const readyOf = ({ subscribe }: Channel) => subscribe().ready;

export const sendReliably = (node: Memberlist, bytes: Uint8Array): void => node.send("a", bytes, { reliable: true });
export const memberlistDouble = (inner: Memberlist): Memberlist => ({
  ...inner,
  send(to, payload, options) {
    inner.send(to, payload, options);
  },
});

export const sendLater = async (node: Memberlist, bytes: Uint8Array): Promise<void> =>
  node.send("a", bytes, { reliable: true });

export const sendAfter = (ready: Promise<void>, node: Memberlist, bytes: Uint8Array): Promise<void> =>
  ready.then(() => node.send("a", bytes, { reliable: true }));
export const sendToAll = (node: Memberlist, bytes: Uint8Array): Promise<ReturnType<Memberlist["send"]>[]> =>
  Promise.all(node.alive().map(({ name }) => node.send(name, bytes, { reliable: true })));

export function transport(node: Memberlist): { deliver(bytes: Uint8Array): Promise<void> } {
  const deliver = async (bytes: Uint8Array) => node.send("a", bytes, { reliable: true });
  return { deliver };
}

export const broadcastAll = (node: Memberlist, all: Uint8Array[]) => all.forEach(node.broadcast, node);

export const delegateDouble = (inner: Required<MemberlistDelegate>): MemberlistDelegate => ({
  onMessage: (payload, from) => inner.onMessage(payload, from),
  localState: (join) => inner.localState(join),
  mergeRemoteState: (state, join) => inner.mergeRemoteState(state, join),
  acceptMerge: (members) => inner.acceptMerge(members),
});
export const stateSource = (delegate: MemberlistDelegate): { localState?: (join: boolean) => Uint8Array } => delegate;
