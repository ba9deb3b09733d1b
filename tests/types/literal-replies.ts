/** Only for `npm run typecheck`: TypeScript 5.4 widens these literals for every result of the form `T | Promise<T>`. */
import type { TypedNode } from "hearsay";

declare const node: TypedNode<unknown, { status(): "up" | "down"; isUp(): true }>;
node.handle("status", async () => "up");
node.handle("isUp", async () => true);
