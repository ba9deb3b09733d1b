/** The calls about files, in this thread (`file-calls.ts`) or in the worker. Arguments are checked already. */
import type { PoolFile } from "./file-api.ts";

type Signal = AbortSignal | undefined;

/** A signature by the key that signs files. Key and signature are base64url. */
export interface FileSignature {
  readonly key: string;
  readonly signature: string;
  /** The key outlasts this process. */
  readonly isKept: boolean;
}

export interface FilePort {
  /** Undefined if the node has no key yet, would keep none, and `isNeeded` is false. */
  signAsPublisher(bytes: Uint8Array, isNeeded: boolean, signal: Signal): Promise<FileSignature | undefined>;
  publishFile(
    path: string,
    name: string,
    version: string | undefined,
    isWide: boolean,
    signal: Signal,
  ): Promise<PoolFile>;
  fetchFile(name: string, version: string | undefined, pin: boolean, signal: Signal): Promise<PoolFile>;
  listFiles(signal: Signal): Promise<PoolFile[]>;
  removeFile(name: string, version: string | undefined, everywhere: boolean, signal: Signal): Promise<void>;
}
