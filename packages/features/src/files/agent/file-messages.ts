/** RPC messages about the files of the pool. Serf has none of them. */

import { RefusedRequest } from "@hearsay/agent/rpc/errors";
import { decodeStruct } from "@hearsay/agent/rpc/messages";
import type { PoolFile } from "@hearsay/node";
import type { MsgpackInput, Reader } from "@hearsay/wire";

/** Request body of all file commands. Missing fields are empty. */
export interface FileRequest {
  readonly name: string;
  /** Empty: the latest, or one that is made of the content. */
  readonly version: string;
  readonly offset: number;
  readonly data: Uint8Array;
  /** `file-upload`: this was the last part. */
  readonly done: boolean;
  readonly pin: boolean;
  readonly everywhere: boolean;
}

const REQUEST_FIELDS = ["Name", "Version", "Offset", "Data", "Done", "Pin", "Everywhere"];

/** Throws RefusedRequest. */
export function decodeFileRequest(body: Uint8Array): FileRequest {
  const request = {
    name: "",
    version: "",
    offset: 0,
    data: new Uint8Array(0),
    done: false,
    pin: false,
    everywhere: false,
  };
  decodeStruct(body, REQUEST_FIELDS, (field, reader) => {
    if (field === 0) request.name = reader.text();
    else if (field === 1) request.version = reader.text();
    else if (field === 2) request.offset = reader.uint(Number.MAX_SAFE_INTEGER);
    else if (field === 3) request.data = new Uint8Array(reader.blobCopy() ?? []);
    else if (field === 4) request.done = reader.bool();
    else if (field === 5) request.pin = reader.bool();
    else request.everywhere = reader.bool();
  });
  return request;
}

export function fileBody(file: PoolFile): MsgpackInput {
  return {
    Name: file.name,
    Version: file.version,
    Root: file.root,
    Publisher: file.publisher,
    PublicKey: file.publicKey,
    State: file.state,
    Path: file.path ?? "",
    Size: file.size,
    PublishedAt: file.publishedAt.getTime(),
    Bytes: file.bytes,
    Peers: file.peers,
    Pinned: file.pinned,
  };
}

const TEXTS = ["Name", "Version", "Root", "Publisher", "PublicKey", "State", "Path"];
const NUMBERS = ["Size", "PublishedAt", "Bytes", "Peers"];
const FILE_FIELDS = [...TEXTS, ...NUMBERS, "Pinned"];
const STATES = ["none", "fetching", "paused", "complete"] as const;

function readFile(reader: Reader): PoolFile {
  const texts = TEXTS.map(() => "");
  const numbers = NUMBERS.map(() => 0);
  let pinned = false;
  reader.struct(FILE_FIELDS, (field) => {
    if (field < TEXTS.length) texts[field] = reader.textLossy();
    else if (field < TEXTS.length + NUMBERS.length)
      numbers[field - TEXTS.length] = reader.uint(Number.MAX_SAFE_INTEGER);
    else pinned = reader.bool();
  });
  const [name, version, root, publisher, publicKey, word, path] = texts as [
    string,
    string,
    string,
    string,
    string,
    string,
    string,
  ];
  const [size, publishedAt, bytes, peers] = numbers as [number, number, number, number];
  const state = STATES.find((one) => one === word);
  if (state === undefined) throw new RefusedRequest(`a file with the state ${word}`);
  const common = { name, version, size, root, publishedAt: new Date(publishedAt), publisher, publicKey };
  return { ...common, state, bytes, peers, pinned, ...(path === "" ? {} : { path }) };
}

/** Throws RefusedRequest. */
export function decodeFiles(body: Uint8Array): PoolFile[] {
  const files: PoolFile[] = [];
  decodeStruct(body, ["Files"], (_field, reader) => {
    const count = reader.array();
    for (let i = 0; i < count && reader.ok; i++) files.push(readFile(reader));
  });
  return files;
}

/** The only file of an answer. Throws RefusedRequest. */
export function decodeFile(body: Uint8Array): PoolFile {
  const [file] = decodeFiles(body);
  if (file === undefined) throw new RefusedRequest("an answer without a file");
  return file;
}

/** Throws RefusedRequest. */
export function decodeData(body: Uint8Array): Uint8Array {
  let data = new Uint8Array(0);
  decodeStruct(body, ["Data"], (_field, reader) => {
    data = new Uint8Array(reader.blobCopy() ?? []);
  });
  return data;
}
