/** Tests the texts of errors from the operating system and the protocol machine. */
import { SerfError, type SerfErrorCode } from "@hearsay/serf";
import { describe, expect, test } from "vitest";
import { abortable, bindError, NodeError, show, systemCode, throwIfAborted } from "./api/errors.ts";
import { withNodeErrors } from "./calls/serf-errors.ts";
import { fileProblem } from "./disk/file-problem.ts";
import { systemWords } from "./network/system-words.ts";
import { errorText } from "./testing/plain-text.ts";

const systemError = (code: string) => Object.assign(new Error(`${code}: system text`), { code });

const codes =
  `EADDRINUSE EADDRNOTAVAIL EAFNOSUPPORT EACCES EPERM EINVAL EHOSTUNREACH ENETUNREACH ETIMEDOUT ECONNRESET EPIPE
  EMFILE ENFILE ECONNREFUSED ENOENT ENOTDIR EISDIR ENOSPC EDQUOT EROFS EIO toString`.split(/\s+/);

test("system errors of sockets and files", () => {
  const lines = codes.map((code) =>
    [
      code,
      errorText(bindError(systemError(code), "10.0.0.1:7946", "UDP")).replace(/^(\w+) bind \| bind: /, "$1 "),
      systemWords(code),
      fileProblem(systemError(code)),
    ].join("\n  "),
  );
  expect(lines.join("\n")).toMatchInlineSnapshot(`
    "EADDRINUSE
      ADDRESS_IN_USE 10.0.0.1:7946 (UDP) is in use by another process; stop that process, or use another port (port 0 picks a free one)
      EADDRINUSE
      EADDRINUSE
    EADDRNOTAVAIL
      ADDRESS_NOT_AVAILABLE 10.0.0.1:7946 (UDP) is not an address of this machine; bind to a local address, 0.0.0.0 or [::]
      address not available from this host
      EADDRNOTAVAIL
    EAFNOSUPPORT
      ADDRESS_NOT_AVAILABLE 10.0.0.1:7946 (UDP) is not an address of this machine; bind to a local address, 0.0.0.0 or [::]
      EAFNOSUPPORT
      EAFNOSUPPORT
    EACCES
      BIND_FAILED 10.0.0.1:7946 (UDP) is reserved or privileged (EACCES); use another port above 1023
      blocked by the firewall
      permission denied (EACCES)
    EPERM
      BIND_FAILED 10.0.0.1:7946 (UDP) is reserved or privileged (EPERM); use another port above 1023
      blocked by the firewall
      permission denied (EPERM)
    EINVAL
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (EINVAL); check the address and port
      invalid destination address
      EINVAL
    EHOSTUNREACH
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (EHOSTUNREACH); check the address and port
      no route to host
      EHOSTUNREACH
    ENETUNREACH
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (ENETUNREACH); check the address and port
      network unreachable
      ENETUNREACH
    ETIMEDOUT
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (ETIMEDOUT); check the address and port
      timed out
      ETIMEDOUT
    ECONNRESET
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (ECONNRESET); check the address and port
      connection reset
      ECONNRESET
    EPIPE
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (EPIPE); check the address and port
      connection reset
      EPIPE
    EMFILE
      BIND_FAILED 10.0.0.1:7946 (UDP) failed: too many open files (EMFILE); raise the open file limit (ulimit -n)
      out of file descriptors
      too many open files (EMFILE); raise the open file limit (ulimit -n)
    ENFILE
      BIND_FAILED 10.0.0.1:7946 (UDP) failed: too many open files (ENFILE); raise the open file limit (ulimit -n)
      out of file descriptors
      too many open files (ENFILE); raise the open file limit (ulimit -n)
    ECONNREFUSED
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (ECONNREFUSED); check the address and port
      ECONNREFUSED
      ECONNREFUSED
    ENOENT
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (ENOENT); check the address and port
      ENOENT
      the parent directory does not exist; create it first
    ENOTDIR
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (ENOTDIR); check the address and port
      ENOTDIR
      the parent directory does not exist; create it first
    EISDIR
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (EISDIR); check the address and port
      EISDIR
      the path is a directory, not a file
    ENOSPC
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (ENOSPC); check the address and port
      ENOSPC
      the disk is full
    EDQUOT
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (EDQUOT); check the address and port
      EDQUOT
      the disk quota is exceeded
    EROFS
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (EROFS); check the address and port
      EROFS
      the disk is read-only
    EIO
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (EIO); check the address and port
      EIO
      EIO
    toString
      BIND_FAILED 10.0.0.1:7946 (UDP) failed (toString); check the address and port
      toString
      toString"
  `);
});

test("errors without a code", () => {
  expect(fileProblem(new Error("odd"))).toBe("odd");
  expect(fileProblem("odd")).toBe("odd");
  expect(bindError(new Error("odd"), "h:1", "TCP").message).toBe(
    "bind: h:1 (TCP) failed (Error: odd); check the address and port",
  );
  expect([null, "EPERM", { code: 5 }, { code: "EPERM" }].map(systemCode)).toEqual([
    undefined,
    undefined,
    undefined,
    "EPERM",
  ]);
});

const serfCodes: readonly SerfErrorCode[] = [
  "tags-too-long",
  "not-alive",
  "leave-in-progress",
  "event-too-long",
  "event-queue-full",
  "query-too-long",
  "query-filter",
  "too-many-queries",
  "response-too-long",
  "response-sent",
  "response-late",
  "unsupported",
];

test("errors of the protocol machine", () => {
  const codeOf = (code: SerfErrorCode): string => {
    const cause = new SerfError(code, "its text");
    try {
      withNodeErrors(() => {
        throw cause;
      });
    } catch (error) {
      if (!(error instanceof NodeError)) return "unchanged";
      expect(error).toMatchObject({ message: "its text", cause });
      return error.code;
    }
    return "no error";
  };
  expect(Object.fromEntries(serfCodes.map((code) => [code, codeOf(code)]))).toMatchInlineSnapshot(`
    {
      "event-queue-full": "EVENT_QUEUE_FULL",
      "event-too-long": "EVENT_TOO_LARGE",
      "leave-in-progress": "LEFT",
      "not-alive": "LEFT",
      "query-filter": "BAD_OPTION",
      "query-too-long": "QUERY_TOO_LARGE",
      "response-late": "TOO_LATE",
      "response-sent": "ALREADY_ANSWERED",
      "response-too-long": "RESPONSE_TOO_LARGE",
      "tags-too-long": "TAGS_TOO_LARGE",
      "too-many-queries": "TOO_MANY_QUERIES",
      "unsupported": "UNSUPPORTED",
    }
  `);
  expect(withNodeErrors(() => 5)).toBe(5);
  expect(() =>
    withNodeErrors(() => {
      throw new TypeError("other");
    }),
  ).toThrow(TypeError);
});

test("values in messages", () => {
  const loop: unknown[] = [];
  loop.push(loop);
  const values = [
    "a\n",
    5,
    Number.NaN,
    true,
    null,
    undefined,
    () => 5,
    new Uint8Array(3),
    [1, "a"],
    Symbol("a"),
    loop,
    5n,
    "x".repeat(58),
    "x".repeat(59),
  ];
  expect(values.map(show)).toMatchInlineSnapshot(`
    [
      ""a\\n"",
      "5",
      "NaN",
      "true",
      "null",
      "undefined",
      "a function",
      "3 bytes",
      "[1,"a"]",
      "symbol",
      "object",
      "bigint",
      ""xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"",
      ""xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx…",
    ]
  `);
});

describe("a call with a signal", () => {
  test("settles as its operation does, and stops listening to the signal", async () => {
    const { signal } = new AbortController();
    const added: unknown[] = [];
    const removed: unknown[] = [];
    const watched = {
      aborted: false,
      addEventListener: (_: string, listener: unknown) => added.push(listener),
      removeEventListener: (_: string, listener: unknown) => removed.push(listener),
    } as unknown as AbortSignal;
    await expect(abortable(Promise.resolve(5), watched, "the call")).resolves.toBe(5);
    await expect(abortable(Promise.reject(new Error("odd")), watched, "the call")).rejects.toThrow("odd");
    await Promise.resolve();
    expect(added).toHaveLength(2);
    expect(removed).toEqual(added);
    throwIfAborted(signal, "the call");
    throwIfAborted(undefined, "the call");
  });

  test("is rejected when the signal fires, and before", async () => {
    const abort = new AbortController();
    const call = abortable(new Promise(() => {}), abort.signal, "the call");
    abort.abort("enough");
    const error = { code: "ABORTED", message: "the call was aborted", cause: "enough" };
    await expect(call).rejects.toMatchObject(error);
    await expect(abortable(Promise.resolve(5), abort.signal, "the call")).rejects.toMatchObject(error);
    expect(() => throwIfAborted(abort.signal, "the call")).toThrow("the call was aborted");
  });
});
