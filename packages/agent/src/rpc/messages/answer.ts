import type { ResponseBody } from "./messages.ts";

/** A command's answer to a request. */
export interface Answer {
  /** Empty: success. */
  readonly error?: string;
  readonly body?: ResponseBody;
  /** Runs after the answer has been written, so that the records of a stream follow it. */
  readonly after?: () => void;
  /** Close the connection after this answer. */
  readonly close?: boolean;
}
