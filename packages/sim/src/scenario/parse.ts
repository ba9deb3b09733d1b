/**
 * Parses the text of a scenario line by line. `#` begins a comment, and the first command must be `nodes`. Parsing stops
 * at the first error, which states file and line.
 */
import { neverDone } from "./ends.ts";
import type { Form, Reading } from "./form.ts";
import { checkForms } from "./forms-checks.ts";
import { networkForms } from "./forms-network.ts";
import { nodeForms } from "./forms-nodes.ts";
import type { Command, PoolSettings, Scenario } from "./scenario.ts";
import { conflictIn, parseConfig, parseNodes } from "./settings.ts";
import { ScenarioError, suggestionText, Words } from "./syntax.ts";
import { Zones } from "./zones.ts";

/** All commands except `nodes` and `config`. */
export const forms: readonly Form[] = [...nodeForms, ...networkForms, ...checkForms];

/**
 * Parses the text of a scenario file.
 * @param file name for error messages
 * @throws ScenarioError
 */
export function parseScenario(text: string, file: string): Scenario {
  return new Parser(file).parse(text);
}

class Parser {
  readonly #file: string;
  readonly #commands: Command[] = [];
  readonly #asides = new Map<number, string>();
  #settings: PoolSettings | undefined;
  #reading: Reading | undefined;
  #line = 0;
  #configLine = 0;

  constructor(file: string) {
    this.#file = file;
  }

  parse(text: string): Scenario {
    // Some editors begin a file with a byte order mark.
    for (const raw of text.replace(/^\ufeff/, "").split(/\r\n|\n|\r/)) {
      this.#line++;
      const line = raw.replace(/(^|\s)#.*$/, "").trim();
      if (line !== "") this.#command(line);
      else this.#asides.set(this.#line, raw.trim());
    }
    this.#checkConfig();
    if (this.#settings === undefined) throw this.#wrong('the scenario is empty; it must begin with "nodes COUNT"');
    this.#checkWhole();
    return { file: this.#file, settings: this.#settings, commands: this.#commands, asides: this.#asides };
  }

  #command(text: string): void {
    const words = new Words(text, (what) => this.#wrong(what));
    const name = words.next("a command");
    if (name === "nodes") this.#nodes(words, text);
    else if (this.#settings === undefined) throw this.#wrong(`"nodes COUNT" must come before "${name}"`);
    else if (name === "config") this.#config(words, text, this.#settings);
    else {
      const form = forms.find((one) => one.name === name);
      if (form === undefined) throw this.#wrong(`unknown command "${name}"${suggestionText(name, commandNames)}`);
      this.#checkConfig();
      words.usage = form.usage;
      const reading = this.#reading!;
      reading.line = this.#line;
      const action = form.parse(words, reading);
      words.end();
      this.#commands.push({ line: this.#line, text, action });
    }
  }

  #nodes(words: Words, text: string): void {
    if (this.#settings !== undefined) throw this.#wrong("nodes must appear only once");
    const settings = parseNodes(words);
    this.#settings = settings;
    this.#asides.set(this.#line, text);
    this.#reading = {
      size: settings.nodes,
      layer: settings.layer,
      there: new Set(),
      broadcasts: 0,
      cuts: [],
      zones: new Zones(),
      line: 0,
    };
  }

  #config(words: Words, text: string, settings: PoolSettings): void {
    if (this.#commands.length > 0) throw this.#wrong("config must come directly after nodes");
    this.#settings = parseConfig(words, settings);
    this.#asides.set(this.#line, text);
    this.#configLine = this.#line;
  }

  /** Checks that the settings fit together. Called after the last `config` line. */
  #checkConfig(): void {
    const conflict = this.#configLine > 0 && this.#settings ? conflictIn(this.#settings) : undefined;
    if (conflict !== undefined) throw this.#wrong(conflict, this.#configLine);
  }

  /** Checks that need the whole file. */
  #checkWhole(): void {
    const late = neverDone(this.#commands);
    if (late !== undefined) throw this.#wrong(late.what, late.line);
    const idle = this.#reading?.zones.idleLine;
    if (idle !== undefined) throw this.#wrong('zone has no effect without "latency zones"', idle);
  }

  #wrong(what: string, line = this.#line): ScenarioError {
    return new ScenarioError(this.#file, line, what);
  }
}

const commandNames = ["nodes", "config", ...forms.map((form) => form.name)];
