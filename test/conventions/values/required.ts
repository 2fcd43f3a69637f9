import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { entries } from '../../../scripts/entries.js';

/** An exported class or function, and what its type says about values. */
export interface Api {
  readonly name: string;
  /** Whether it or one of its methods has a type parameter, so that it can carry a user's value. */
  readonly isGeneric: boolean;
  /** The properties and methods of its result that return data: an array, bytes or an object without methods. */
  readonly getters: readonly string[];
}

const root = fileURLToPath(new URL('../../../', import.meta.url));
const hasTag = (symbol: ts.Symbol, tag: string): boolean => symbol.getJsDocTags().some(({ name }) => name === tag);

/** Lists the exported classes and functions with the TypeScript compiler. Takes a few seconds. */
export function readApis(): Api[] {
  const files = entries.filter(({ subpath }) => subpath !== '.').map(({ source }) => root + source);
  const { options } = ts.getParsedCommandLineOfConfigFile(`${root}tsconfig.json`, {}, ts.sys as never)!;
  const program = ts.createProgram(files, options);
  const checker = program.getTypeChecker();
  const symbols = files
    .flatMap((file) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!))
    .map((alias) => (alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias))
    .filter((symbol) => symbol.valueDeclaration !== undefined && !symbol.name.endsWith('Error'))
    .filter((symbol) => !hasTag(symbol, 'deprecated'));
  return [...new Set(symbols)].map((symbol) => describe(checker, symbol));
}

function describe(checker: ts.TypeChecker, symbol: ts.Symbol): Api {
  const typeOf = (member: ts.Symbol): ts.Type => checker.getTypeOfSymbol(member).getNonNullableType();
  const resultOf = (call: ts.Signature): ts.Type =>
    checker.getAwaitedType(call.getReturnType()) ?? call.getReturnType();
  const isData = (type: ts.Type): boolean => {
    if (type.isUnion()) return type.types.some(isData);
    if (/^(Readonly)?(Array|Map|Set)$|^Uint8Array$/.test(type.getSymbol()?.name ?? '')) return true;
    if (!(type.flags & ts.TypeFlags.Object) || type.getCallSignatures().length > 0) return false;
    return (
      checker.isTupleType(type) || type.getProperties().every((one) => typeOf(one).getCallSignatures().length === 0)
    );
  };
  const type = checker.getTypeOfSymbol(symbol);
  const open = type.getProperty('open');
  const factories = open
    ? typeOf(open).getCallSignatures()
    : [...type.getCallSignatures(), ...type.getConstructSignatures()];
  const members = factories
    .map(resultOf)
    .filter((result) => result.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection) && !isData(result))
    .flatMap((result) => result.getProperties())
    .filter((member) => !/^(#|__)/.test(member.name) && !hasTag(member, 'internal'))
    .filter((member) => member.declarations?.some((one) => one.getSourceFile().fileName.startsWith(`${root}src`)))
    .filter(
      (member) =>
        !member.declarations!.some(
          (one) => ts.getCombinedModifierFlags(one) & ts.ModifierFlags.NonPublicAccessibilityModifier,
        ),
    );
  const getters = members.filter((member) => {
    const calls = typeOf(member).getCallSignatures();
    return calls.length === 0 ? isData(typeOf(member)) : calls.some((call) => isData(resultOf(call)));
  });
  return {
    name: symbol.name,
    isGeneric: factories.some(({ typeParameters }) => typeParameters !== undefined),
    getters: [...new Set(getters.map(({ name }) => name))],
  };
}
