/**
 * Compares two declaration files, and finds the changes after which a program written against the older one no longer compiles.
 * Plain assignability is too strict for that: a new method, option, event or error code breaks no program.
 *
 * Not compared: the constraints of type parameters, conditional and indexed types that depend on a type parameter, and `readonly`.
 */
import ts from "typescript-5.4";

const { TypeFlags, SymbolFlags } = ts;
const options = { strict: true, target: ts.ScriptTarget.ESNext, module: ts.ModuleKind.Node16, types: ["node"] };
const absent = TypeFlags.Undefined | TypeFlags.Null;

/** For each pair of files, the first break in each exported name of the older file. */
export function breaksBetween(pairs: readonly (readonly [older: string, newer: string])[]): string[][] {
  const program = ts.createProgram(pairs.flat(), options);
  const checker = program.getTypeChecker();
  const comparison = new Comparison(program);
  const exportsOf = (file: string) => {
    const symbols = checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!);
    return new Map(
      symbols.map((one) => [one.name, one.flags & SymbolFlags.Alias ? checker.getAliasedSymbol(one) : one]),
    );
  };
  const meanings = [
    [SymbolFlags.Value, (symbol: ts.Symbol) => checker.getTypeOfSymbol(symbol)],
    [SymbolFlags.Type, (symbol: ts.Symbol) => checker.getDeclaredTypeOfSymbol(symbol)],
  ] as const;
  return pairs.map(([older, newer]) => {
    const current = exportsOf(newer);
    return [...exportsOf(older)].flatMap(([name, old]) => {
      const now = current.get(name);
      // Programs write options, so an option may come to accept more.
      const isInput = name.endsWith("Options");
      const found = first(meanings, ([meaning, typeOf]) => {
        if (!(old.flags & meaning)) return undefined;
        return now && now.flags & meaning ? comparison.of(typeOf(old), typeOf(now), isInput) : " is missing";
      });
      return found ? [name + found] : [];
    });
  });
}

/** Each method returns the path to a break with its description, or undefined. `isInput`: the program makes the value. */
class Comparison {
  readonly #program: ts.Program;
  readonly #checker: ts.TypeChecker;
  readonly #results = [0, 1].map(() => new Map<ts.Type, Map<ts.Type, string | undefined>>());

  constructor(program: ts.Program) {
    this.#program = program;
    this.#checker = program.getTypeChecker();
  }

  of(old: ts.Type, now: ts.Type, isInput: boolean): string | undefined {
    if (old === now) return undefined;
    const byOld = this.#results[Number(isInput)]!;
    const results = byOld.get(old) ?? new Map<ts.Type, string | undefined>();
    byOld.set(old, results);
    if (!results.has(now)) {
      // A type that contains itself counts as unbroken while it is compared.
      results.set(now, undefined);
      results.set(now, this.#compare(old, now, isInput));
    }
    return results.get(now);
  }

  #compare(old: ts.Type, now: ts.Type, isInput: boolean): string | undefined {
    const checker = this.#checker;
    if (!isInput && !casesOf(old).some(isParameter) && casesOf(now).some(isParameter))
      return this.#unions(old, now, isInput, casesOf(now).flatMap(defaultCases));
    if (old.isUnion() || now.isUnion()) return this.#unions(old, now, isInput);
    if (old.flags & TypeFlags.Instantiable && old.flags === now.flags) return undefined;
    if (!isObject(old) || !isObject(now)) {
      const isWider = checker.getBaseTypeOfLiteralType(old) === now || now.flags & TypeFlags.Unknown;
      return isInput && isWider ? undefined : this.#changed(old, now);
    }
    if (!this.#isForeign(old)) return this.#members(old, now, isInput) ?? this.#calls(old, now, isInput);
    if (old.symbol !== now.symbol) return this.#changed(old, now);
    const [olds, nows] = [old, now].map((type) => checker.getTypeArguments(type as ts.TypeReference));
    return first(olds!, (one, i) => (nows![i] ? this.of(one, nows![i], isInput) : this.#changed(old, now)));
  }

  /** Every old case is still there. A result may have new cases, but only of a kind that it had. */
  #unions(old: ts.Type, now: ts.Type, isInput: boolean, nows = casesOf(now)): string | undefined {
    const olds = casesOf(old);
    const kindOf = (type: ts.Type) => {
      if (type.flags & TypeFlags.Instantiable) return "generic";
      return isObject(type) ? "object" : this.#checker.getBaseTypeOfLiteralType(type);
    };
    if (!isInput && nows.some((one) => !olds.map(kindOf).includes(kindOf(one)))) return this.#changed(old, now);
    return first(olds, (one) => {
      if (!isInput && one.flags & absent) return undefined;
      const alike = nows.filter((other) => kindOf(other) === kindOf(one));
      if (alike.length === 1) return this.of(one, alike[0]!, isInput);
      const isKept = nows.some((other) => this.of(one, other, isInput) === undefined);
      return isKept ? undefined : ` has lost or changed the case ${this.#checker.typeToString(one)}`;
    });
  }

  #members(old: ts.Type, now: ts.Type, isInput: boolean): string | undefined {
    const checker = this.#checker;
    const [olds, nows] = [publicMembers(old), publicMembers(now)];
    const isRequired = (member?: ts.Symbol) => member !== undefined && !(member.flags & SymbolFlags.Optional);
    // A program does not write an instance of a class as a literal: it passes on an instance that the library has made.
    const isMade = isInput && !((old.symbol?.flags ?? 0) & SymbolFlags.Class);
    return (
      first([...olds], ([name, member]) => {
        const other = nows.get(name);
        const found = other
          ? this.of(checker.getTypeOfSymbol(member), checker.getTypeOfSymbol(other), isMade)
          : " is missing";
        return found && `.${name}${found}`;
      }) ??
      first([...nows], ([name, member]) =>
        isMade && isRequired(member) && !isRequired(olds.get(name)) ? `.${name} is now required` : undefined,
      ) ??
      first(checker.getIndexInfosOfType(old), ({ keyType, type }) => {
        const other = checker.getIndexInfosOfType(now).find((info) => info.keyType === keyType);
        return other ? this.of(type, other.type, isMade) : " has lost its index signature";
      })
    );
  }

  /** Every old overload is matched by a new one. */
  #calls(old: ts.Type, now: ts.Type, isInput: boolean): string | undefined {
    return first([ts.SignatureKind.Call, ts.SignatureKind.Construct], (kind) =>
      first(this.#checker.getSignaturesOfType(old, kind), (signature, i) => {
        const found = this.#checker
          .getSignaturesOfType(now, kind)
          .map((other) => this.#call(signature, other, isInput));
        return found.includes(undefined) ? undefined : (found[i] ?? " has lost a signature");
      }),
    );
  }

  #call(old: ts.Signature, now: ts.Signature, isInput: boolean): string | undefined {
    const checker = this.#checker;
    const required = ({ parameters }: ts.Signature) =>
      parameters.filter(
        ({ valueDeclaration: node }) => !(node && ts.isParameter(node) && (node.questionToken || node.dotDotDotToken)),
      ).length;
    if (!isInput && required(now) > required(old)) return "() needs more arguments";
    const inParameters = first(old.parameters, (parameter, i) => {
      const other = now.parameters[i];
      const found = other
        ? this.of(checker.getTypeOfSymbol(parameter), checker.getTypeOfSymbol(other), !isInput)
        : " is missing";
      return found && `(${parameter.name})${found}`;
    });
    if (inParameters || old.getReturnType().flags & TypeFlags.Void) return inParameters;
    const inResult = this.of(old.getReturnType(), now.getReturnType(), isInput);
    return inResult && `()${inResult}`;
  }

  /** A tuple, or a class or an interface of JavaScript or Node.js: only its type arguments can differ. */
  #isForeign(type: ts.Type): boolean {
    if (this.#checker.isTupleType(type)) return true;
    const file = type.symbol?.declarations?.[0]?.getSourceFile();
    const isNamed = (type.symbol?.flags ?? 0) & (SymbolFlags.Class | SymbolFlags.Interface);
    return isNamed !== 0 && !this.#program.getRootFileNames().includes(file!.fileName);
  }

  #changed(old: ts.Type, now: ts.Type): string {
    return ` was ${this.#checker.typeToString(old)} and is ${this.#checker.typeToString(now)}`;
  }
}

const isObject = (type: ts.Type) => (type.flags & (TypeFlags.Object | TypeFlags.Intersection)) !== 0;
const casesOf = (type: ts.Type) => (type.isUnion() ? type.types : [type]);
const isParameter = (type: ts.Type) => (type.flags & TypeFlags.TypeParameter) !== 0;
/** An older program gives no argument for a new type parameter, and gets its default. */
const defaultCases = (type: ts.Type) => casesOf(type.getDefault() ?? type);

function publicMembers(type: ts.Type): Map<string, ts.Symbol> {
  const isPrivate = ({ name, valueDeclaration: node }: ts.Symbol) =>
    name.startsWith("#") || (node !== undefined && ts.getCombinedModifierFlags(node) & ts.ModifierFlags.Private);
  return new Map(type.getProperties().flatMap((member) => (isPrivate(member) ? [] : [[member.name, member]])));
}

function first<T>(items: readonly T[], find: (item: T, index: number) => string | undefined): string | undefined {
  for (const [index, item] of items.entries()) {
    const found = find(item, index);
    if (found) return found;
  }
  return undefined;
}
