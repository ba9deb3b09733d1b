/** Command descriptions: what is needed to parse a command line, print its help and load its code. */
import type { Groups } from "./groups.ts";

export interface FlagSpec {
  readonly name: string;
  /** Placeholder for the value in help. A flag without one is a switch. */
  readonly value?: string | undefined;
  /** Possible values, for completion. */
  readonly choices?: readonly string[] | undefined;
  /** May be given more than once. All values are kept, in order. */
  readonly repeatable?: boolean;
  /** The value is a key or a token, which the command removes from the process list. */
  readonly isSecret?: boolean;
  readonly help: string;
}

export interface CommandSpec {
  readonly name: string;
  /** The arguments as shown in help, which also says how many the command takes: `NODE`, `KEY [VALUE]`, `ADDRESS...`. */
  readonly args?: string;
  /** One line for the overview of commands. */
  readonly summary: string;
  /** Text of the command's own help. */
  readonly about: string;
  readonly flags: readonly FlagSpec[];
  /** Loads flags that replace `flags`, so that other commands need not load their code. */
  readonly loadFlags?: () => Promise<readonly FlagSpec[]>;
  /** Titles for the flags in help, if there are many. */
  readonly flagGroups?: Groups;
  /**
   * No flags are accepted after the first argument, as for all commands of Serf. For commands whose arguments are data: scripts
   * pass on payloads that may begin with a dash.
   */
  readonly flagsFirst?: boolean;
  /** For a command without arguments: the flag or the command that a user who passes this word has probably meant. */
  readonly meantBy?: (word: string) => string | undefined;
  /** Index of an argument that need not be valid UTF-8; see `typed-words.ts`. */
  readonly payloadArg?: number;
  /** Possible values of the first argument, for completion. */
  readonly choices?: readonly string[];
  /** Subcommands, selected by the next word. Each has its own flags, arguments and a name of two words: `state get`. */
  readonly verbs?: readonly CommandSpec[];
  /** The command parses its words itself: all words after its name, including flags and `-h`, are passed as `args`. */
  readonly ownWords?: boolean;
  /** Loads the code. Called only when the command runs. */
  readonly load: () => Promise<{ run(call: Call): Promise<number> }>;
}

export async function withFlags(spec: CommandSpec): Promise<CommandSpec> {
  return { ...spec, flags: (await spec.loadFlags?.()) ?? spec.flags };
}

/** The streams and the environment of a command. */
export interface Io {
  /** Calls `done`, if at all, with the error of a failed write. */
  out(text: string, done?: (error?: Error | null) => void): void;
  err(text: string): void;
  /** Like `out`, for bytes that need not be text. If missing, bytes are written as UTF-8. */
  outBytes?(bytes: Uint8Array): void;
  /** Bytes written to `out` that the reader has not read yet. If missing, 0 is assumed. */
  outUnread?(): number;
  readonly env: Readonly<Record<string, string | undefined>>;
  /** Width of the terminal that `out` writes to. Undefined if it is not a terminal. */
  readonly columns?: number | undefined;
  /** Width of the terminal that `err` writes to. Undefined if it is not a terminal. */
  readonly errColumns?: number | undefined;
  /** Whether this command line is the whole process, with its `process.argv` and its standard streams. */
  readonly ownsProcess?: boolean;
}

export interface Call {
  readonly command: CommandSpec;
  /** All commands. */
  readonly commands: readonly CommandSpec[];
  readonly flags: Flags;
  readonly args: readonly string[];
  readonly io: Io;
}

/** The given flags in order. A switch has the text "true" or "false". */
export class Flags {
  readonly #given: readonly (readonly [name: string, value: string])[];

  constructor(given: readonly (readonly [name: string, value: string])[]) {
    this.#given = given;
  }
  /** The last value given. */
  text(name: string): string | undefined {
    return this.texts(name).at(-1);
  }
  texts(name: string): readonly string[] {
    return this.inOrder([name]);
  }
  /** The values of several flags, in the order given. */
  inOrder(names: readonly string[]): readonly string[] {
    return this.#given.filter(([name]) => names.includes(name)).map(([, value]) => value);
  }
  on(name: string): boolean {
    return this.text(name) === "true";
  }
}

/** Wrong usage of a command. One line; the exit code is 1. */
export class UsageError extends Error {
  override readonly name = "UsageError";
}

/** Exit code for wrong settings under a service manager, which must not restart the agent then: EX_CONFIG of sysexits.h. */
export const WRONG_SETTINGS = 78;

/** A command has failed. One line. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: number;

  constructor(message: string, { exitCode = 1, ...options }: ErrorOptions & { readonly exitCode?: number } = {}) {
    super(message, options);
    this.exitCode = exitCode;
  }
}
