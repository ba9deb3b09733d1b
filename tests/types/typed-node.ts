/** What the compiler accepts and refuses with maps of types. Only compiled. */
import {
  type Channel,
  createNode,
  type HearsayNode,
  type JsonValue,
  type Received,
  type Ring,
  type StateValue,
  type TypedChannel,
  type TypedHandler,
  type TypedNode,
} from "hearsay";
import { run, schedule } from "hearsay/app";
import { createCache, keyvStore } from "hearsay/cache";
import { createDashboard } from "hearsay/dashboard";
import { expressStore, fastifyStore, nestStorage } from "hearsay/rate-limit";
import { createAdapter } from "hearsay/socket.io";
import { createTestPool } from "hearsay/testing";

type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<A>(value: A): { is<B>(proof: Same<A, B>): void };
declare function arrivesAs<A, B>(proof: Same<Received<A>, B>): void;
declare function first<T>(items: AsyncIterable<T>): T;
declare function channelOf<T>(): TypedChannel<T>;

declare class Money {
  private secret;
  cents: number;
  format(): string;
}
interface Order {
  id: number;
  at: Date;
  price?: Money;
}
type ReceivedOrder = { id: number; at: Date; price?: { cents: number } };
type Tree = Date | Tree[] | { [name: string]: Tree };
type Any = ReturnType<typeof JSON.parse>;

interface Channels {
  orders: Order;
  images: Buffer;
  tags: { tags: Set<string> };
  [room: `room:${string}`]: string;
}
interface Handlers {
  save(order: Order): Promise<Date>;
  status(): "up" | "down";
  clear(prefix?: string): void;
  scale: (image: { data: Uint8Array }) => ArrayBuffer;
  big(value: bigint): bigint;
  find(id: number): { kind: "hit"; pair: [1, Date] } | { kind: "miss" };
  index(): Map<string, number>;
}

const node: TypedNode<Channels, Handlers> = await createNode();
const order: Order = { id: 1, at: new Date(), price: new Money() };

// Channels
node.channel("orders").publish(order);
node.channel("room:1", { scope: "all" }).publish("hello");
node.channel("images").publish(Buffer.of(1));
typeOf(first(node.channel("orders")).value).is<ReceivedOrder>(true);
typeOf(first(node.channel("images").subscribe()).value).is<Buffer>(true);
channelOf<JsonValue>().publish({ a: [1, null] });
channelOf<Tree>().publish([{ a: new Date() }]);
channelOf<RegExpMatchArray | null>().publish("a".match(/a/));
channelOf<unknown>().publish(order);
channelOf<{ a: Any; b: unknown[]; c?: Set<1> }>().publish({ a: 1, b: [1] });
channelOf<{ name: string; message: string; stack?: string }>().publish({ name: "a", message: "b" });
node.channel("tags").publish({ tags: new Set<string>() });
channelOf<[bigint, { data: Buffer }, (1 | undefined)[]]>().publish([1n, { data: Buffer.of(1) }, [undefined]]);
// @ts-expect-error no such channel
node.channel("order");
// @ts-expect-error a field is missing
node.channel("orders").publish({ id: 1 });
// @ts-expect-error a map of errors
channelOf<ReadonlyMap<1, Error>[]>().publish([new Map([[1, new Error()]])]);
// @ts-expect-error a weak set
channelOf<WeakSet<object>>().publish(new WeakSet());
// @ts-expect-error no value
channelOf<string | undefined>().publish(undefined);
// @ts-expect-error a function in a plain object
channelOf<{ id: 1; run(): void }>().publish({ id: 1, run() {} });
// @ts-expect-error a function as the only field
channelOf<{ run(): void }>().publish({ run() {} });
// @ts-expect-error an error
channelOf<{ error: Error }>().publish({ error: new Error() });
// @ts-expect-error a promise
channelOf<Promise<void>>().publish(Promise.resolve());
// @ts-expect-error a promise from toJSON
channelOf<{ toJSON(): Promise<1> }>().publish({ toJSON: async () => 1 });

arrivesAs<[Date, 1n, Uint8Array, Int16Array], [Date, 1n, Buffer, Int16Array]>(true);
arrivesAs<readonly (URL | undefined)[], (string | undefined)[]>(true);
arrivesAs<Record<string, URL | null>, { [key: string]: string | null }>(true);
arrivesAs<ReadonlyMap<URL, Set<Money>>, Map<string, Set<{ cents: number }>>>(true);
arrivesAs<{ toJSON(): { at: Date } }, { at: Date }>(true);
arrivesAs<{ a: Any; b: unknown; c?(): void }, { a: Any; b: unknown }>(true);
arrivesAs<string & { brand: 1 }, string & { brand: 1 }>(true);
export const tree: Received<Tree> = [{ a: new Date() }];

// Handlers and requests
node.handle("save", async (value, { from }) => {
  typeOf(value).is<ReceivedOrder>(true);
  return new Date(from);
});
const scale: TypedHandler<Handlers["scale"]> = ({ data }) => new ArrayBuffer(data.readUInt8());
node.handle("scale", scale);
node.handle("status", () => "up");
node.handle("find", async () => ({ kind: "miss" }));
node.handle("find", () => ({ kind: "hit", pair: [1, new Date()] }));
node.handle("find", async (id) => (id ? { kind: "hit", pair: [1, new Date()] } : { kind: "miss" }));
// @ts-expect-error the result would be sent
node.handle("clear", (prefix) => new Set().delete(prefix));
node.handle("clear", () => {});
node.handle("clear", async () => {});
// @ts-expect-error no such handler
node.handle("safe", () => new Date());
// @ts-expect-error a wrong reply
node.handle("status", () => "gone");
// @ts-expect-error the price arrives without its methods
node.handle("save", (value: Order) => value.at);
node.handle("index", () => new Map());

typeOf(await node.request("b", "save", order, { timeoutMs: 1 })).is<Date>(true);
typeOf(await node.request("b", "status")).is<"up" | "down">(true);
typeOf(await node.ring().request("key", "scale", { data: new Uint8Array() })).is<ArrayBuffer>(true);
node.request("b", "status", undefined, { timeoutMs: 1 });
node.request("b", "clear");
// @ts-expect-error no such handler
node.request("b", "safe", order);
// @ts-expect-error the value is missing
node.request("b", "save");
typeOf(await node.request("b", "big", 1n)).is<bigint>(true);
// @ts-expect-error no such handler
node.ring().request("key", "state");
// @ts-expect-error a wrong value
node.ring({ role: "web" }).request("key", "save", 1);

// Nodes with and without types fit each other.
export const plain: [HearsayNode, Ring] = [node, node.ring()];
export const typed = <C, H>(one: HearsayNode): TypedNode<C, H> => one;
export const untyped = <C, H>(one: TypedNode<C, H>): HearsayNode => one;
export const open = <Name extends keyof Channels>(name: Name) => node.channel(name);
export const nodes: readonly TypedNode<Channels, Handlers>[] = (await createTestPool(2)).nodes;
export const part: TypedNode<Pick<Channels, "orders">> = untyped(node);
// @ts-expect-error another map
export const other: TypedNode<{ orders: number }, Handlers> = node;
typeOf(await part.request<number>("b", "any")).is<number>(true);
typed<unknown, Handlers>(node).channel<number>("any").publish(1);
createAdapter(node);
run(node);
createCache(node, { name: "a", maxBytes: 1 });
const cached = createCache<Order>(node, { name: "orders", maxBytes: 1 });
typeOf(await cached.get("1")).is<ReceivedOrder | undefined>(true);
typeOf(await cached.fetch("1", async () => order)).is<ReceivedOrder>(true);
typeOf(await cached.fetch("1", (): Order | undefined => undefined)).is<ReceivedOrder | undefined>(true);
cached.set("2", await cached.fetch("1", () => order));
keyvStore(cached);
typeOf(await createCache(node, { name: "a", maxBytes: 1 }).fetch("1", () => new Set([new URL("")]))).is<Set<string>>(
  true,
);
createDashboard(node, { guarded: true });
schedule(node, "a", { everyMs: 1 }, () => {});
for (const store of [expressStore, fastifyStore, nestStorage]) store(node);

// Keys and subscriptions
declare const login: {
  at: Date;
  handlers: Map<string, Pick<Order, "id" | "at">>;
  channels: Set<Pick<Channels, "images">>;
};
node.shared.set("login", login);
// @ts-expect-error an instance
node.shared.set("orders", new Set([new Money()]));
typeOf(node.state.of("b").entries<number>()[0].value).is<number>(true);
typeOf(node.shared.entries<number>("a", { scope: "all" })[0].value).is<number>(true);
typeOf(first(node.state.watch<number>()).after).is<number | undefined>(true);
typeOf(first(node.shared.watch<number>("a")).before).is<number | undefined>(true);
typeOf(node.state.entries()[0].value).is<StateValue>(true);
{
  using orders = node.channel("orders").subscribe();
  await using others = plain[0].channel("a").subscribe();
  await Promise.all([orders.ready, others.ready]);
}
export async function once<T>(channel: Channel<T>) {
  using messages = channel.subscribe({ self: false });
  await messages.next();
}
for await (const { value } of [channelOf<1>(), channelOf<Date>()][0].subscribe()) typeOf(value).is<1 | Date>(true);
// @ts-expect-error no subscription
export const double: Channel["subscribe"] = () => 1;
