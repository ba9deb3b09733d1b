/** Requests for chunks of files as an extension. They are answered outside the machine, which has no disk, so the reply comes later. */
import { fileMessageType } from "@hearsay/core";
import { Capability } from "@hearsay/mesh/capabilities";
import { type CapablePeer, isAble } from "@hearsay/mesh/capable-peers";
import type { Extension, ExtensionFactory, ZoneScope } from "@hearsay/mesh/extension";

export type FileStreamEvent =
  /** A member requests a chunk. To be answered with `ZoneScope.answer`, not before the listener has returned. */
  | { readonly type: "file-request"; readonly id: number; readonly from: string; readonly body: Uint8Array }
  /** The reply to `FileStreams.request`. Undefined: the member has not replied. */
  | { readonly type: "file-reply"; readonly id: number; readonly body: Uint8Array | undefined };

const types = [fileMessageType];

/** @param serves from the start, and not only after `FileStreams.serve` */
export function filesExtension(serves = false): ExtensionFactory {
  return (scope) => new FileStreams(scope, serves);
}

/** Its commands belong in `Scope.run`. */
export class FileStreams implements Extension {
  readonly #scope: ZoneScope;
  #serves: boolean;

  constructor(scope: ZoneScope, serves: boolean) {
    this.#scope = scope;
    this.#serves = serves;
  }

  /** Answers requests from now on, and announces that by this member's tags. */
  serve(): void {
    if (this.#serves) return;
    this.#serves = true;
    this.#scope.announce();
  }

  /**
   * Requests a chunk. The event `file-reply` with the returned number follows. Undefined if the member is not alive, or sends no files.
   * @param timeoutMs time limit for connecting, and again for the reply
   */
  request(member: string, body: Uint8Array, timeoutMs: number): number | undefined {
    const peer = this.#scope.peers.find(member);
    if (!isAble(peer, Capability.files)) return undefined;
    const onEnd = (reply?: Uint8Array) => this.#scope.emit<FileStreamEvent>({ type: "file-reply", id, body: reply });
    const id: number = this.#scope.open({ to: peer.endpoint, timeoutMs, payload: () => body, onEnd });
    return id;
  }

  get streamTypes(): readonly number[] {
    return this.#serves ? types : [];
  }

  letters(): string {
    return this.#serves ? Capability.files : "";
  }

  onRequest({ name }: CapablePeer, body: Uint8Array, _now: number, id: number): "later" {
    this.#scope.emit<FileStreamEvent>({ type: "file-request", id, from: name, body });
    return "later";
  }
}
