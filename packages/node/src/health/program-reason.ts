/** The reason for which `hearsay/app` reports a working node as not ready, while its program starts or stops. Not part of the public API. */

import type { HealthReason } from "../api/api.ts";
import { keyOfCopies } from "../api/version.ts";

const key = keyOfCopies("program reason");

export function setProgramReason(node: object, reason: HealthReason | undefined): void {
  Object.defineProperty(node, key, { value: reason, configurable: true });
}

export function programReason(node: object): HealthReason | undefined {
  return Reflect.get(node, key);
}
