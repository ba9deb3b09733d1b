/** Files that the members of a pool distribute among each other: the options, and the methods of `HearsayNode`. */
import type { CallOptions } from "@hearsay/node/api/cancellation";

/** The option `files` of a node or a device: storage and rate limits. */
export interface FileOptions {
  /**
   * Folder for published and fetched files, which belongs to this node alone. Created if missing. Unfinished downloads continue after a
   * restart. Default: a temporary folder that is removed when the node closes.
   */
  readonly folder?: string;
  /**
   * Largest size of all files in the folder, with what running downloads will need: bytes. Beyond it, the least recently used
   * (LRU) file is deleted, but never a pinned one or one that is being fetched. Files that leaving members have handed over are kept too,
   * and take at most half of this size. Default 10 GiB.
   */
  readonly maxBytes?: number;
  /** Limit for sending to other members: bytes a second. Default: none. */
  readonly uploadRate?: number;
  /** Limit for fetching: bytes a second. Default: none. */
  readonly downloadRate?: number;
  /**
   * Chunks that this node sends at the same time. Further members are asked to wait. 0: it only fetches, for example on battery, and
   * cannot publish. Default 8; a gateway then also sends up to 248 chunks to devices, as far as its link allows.
   */
  readonly maxUploads?: number;
  /** Chunks that each download requests at the same time. Default 8. */
  readonly maxRequests?: number;
  /**
   * Public keys of the accepted publishers, at least one. Other files are neither listed nor fetched. Default: any member of the pool may publish,
   * and replace another member's files.
   */
  readonly publishers?: readonly string[];
}

/** A published file, and how much of it this node has. */
export interface PoolFile {
  /** The file's name in the pool. */
  readonly name: string;
  /** The file's version. A published version is immutable. */
  readonly version: string;
  /** Bytes. */
  readonly size: number;
  /** SHA-256 Merkle root of the content: 64 hex digits. */
  readonly root: string;
  /** Time of the publication. */
  readonly publishedAt: Date;
  /** Name of the member that has published the file. */
  readonly publisher: string;
  /** Public key of the publisher. */
  readonly publicKey: string;
  /** `complete`: this node has the file, and serves it. `none`: it has nothing of it. */
  readonly state: "none" | "fetching" | "paused" | "complete";
  /** Bytes that this node has. */
  readonly bytes: number;
  /** Other members that have chunks of the file or fetch it, as far as this node knows. */
  readonly peers: number;
  /** The file is kept until `removeFile`. */
  readonly pinned: boolean;
  /** Path of a complete file. Do not change the file: this node serves it to others. */
  readonly path?: string;
}

/** Options of `HearsayNode.publishFile`. */
export interface PublishOptions extends CallOptions {
  /** Name under which members find the file: at most 128 bytes. Default: the last part of the path. */
  readonly name?: string;
  /** At most 64 bytes. Default: the first 12 digits of `root`. */
  readonly version?: string;
  /** `all`: members of all zones (`LevelsOptions`) can fetch the file. Default `zone`: only members of this node's pool can. */
  readonly scope?: "zone" | "all";
}

/** Options of `HearsayNode.fetchFile`. */
export interface FetchOptions extends CallOptions {
  /** Default: the version that was published last. */
  readonly version?: string;
  /** Keep the file until `removeFile`. Default false: it may be deleted when `files.maxBytes` is reached. */
  readonly pin?: boolean;
}

/** Options of `HearsayNode.removeFile`. */
export interface RemoveOptions extends CallOptions {
  /** Default: all versions. */
  readonly version?: string;
  /** Withdraw the file, too: no member can begin to fetch it any more. Members that have a copy keep it. Default false. */
  readonly everywhere?: boolean;
}

/** The functions of a node for files. */
export interface FileApi {
  /**
   * Copies a file into the folder of this node, and makes it known to all members. Resolves when other members can fetch it. The node
   * keeps the file until `removeFile`, and hands it over when it leaves. An earlier version that is published again becomes the latest.
   * @throws NodeError FILE_STORAGE (the file cannot be read or changes meanwhile, or the folder cannot be written), FILE_EXISTS (the version
   * has another content), NOT_PUBLISHER (an earlier version, if this node's key is not in its `files.publishers`),
   * UNSUPPORTED (without replicated state), LEFT, CLOSED, ABORTED
   * @example
   * await node.publishFile("build/firmware.bin", { version: "2.1" });
   */
  publishFile(path: string, options?: PublishOptions): Promise<PoolFile>;
  /**
   * Fetches a file from the members that have it. Resolves when it is complete and checked. The node emits `file-progress` meanwhile. An
   * aborted download can be continued by another call. Each call reads the stored copy, and fetches damaged chunks again.
   * @throws NodeError UNKNOWN_FILE (it was not published, or its publisher is not in `files.publishers`), FILE_STORAGE (the disk is full),
   * FILE_UNAVAILABLE (no reachable member has had the missing chunks for a minute), UNSUPPORTED, LEFT, CLOSED, ABORTED
   * @example
   * const { path } = await node.fetchFile("firmware.bin", { version: "2.1" });
   */
  fetchFile(name: string, options?: FetchOptions): Promise<PoolFile>;
  /** The published files, and those that this node has, by name and time of publication. */
  files(options?: CallOptions): Promise<PoolFile[]>;
  /**
   * Deletes this node's copy of a file.
   * @throws NodeError UNKNOWN_FILE, NOT_PUBLISHER (with `everywhere`, if this node's key is not in its `files.publishers`), LEFT, CLOSED, ABORTED
   */
  removeFile(name: string, options?: RemoveOptions): Promise<void>;
}

/** Options of `createNode` for files. */
export interface FileNodeOptions {
  /** Settings for `publishFile` and `fetchFile`. Without one of these calls, files cost nothing. */
  readonly files?: FileOptions;
}

/** Events of a node about files. */
export interface FileEvents {
  /** More of a file has arrived: at most four events a second for each file, and one when it is complete. */
  "file-progress": [PoolFile];
}
