/** A node's members for operators: with the failures from before its join, which only older members know. Not part of the public API. */

import type { BaseNode, Explanation, Member } from "../api/api.ts";
import { keyOfCopies } from "../api/version.ts";

export const historyMethod = keyOfCopies("history");

export interface MemberHistory {
  members(): Member[] | Promise<Member[]>;
  why(name: string): Explanation | undefined | Promise<Explanation | undefined>;
}

/** A node without the feature has only its own view. */
export function historyOf(node: BaseNode): MemberHistory {
  return Reflect.get(node, historyMethod)?.() ?? node;
}

/** Whether operators see this member. Other members are asked only if the node does not know it. */
export async function isListed(node: BaseNode, name: string): Promise<boolean> {
  return node.member(name) !== undefined || (await historyOf(node).members()).some((member) => member.name === name);
}
