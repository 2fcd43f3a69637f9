import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { entries } from '../../scripts/entries.js';

/** A value that the package exports, and the rules that apply to it by its type. */
export interface Export {
  readonly name: string;
  /** The subpaths that export the value under this name. */
  readonly subpaths: string[];
  /**
   * The checks that the export's table row must define: `make`, `fails`, `protects.OPTION` and `waits.METHOD`.
   * `closes` is defined in the folder `closing` instead, and `takesMembers` and `givesMembers` in `members`.
   */
  readonly duties: readonly string[];
}

const root = fileURLToPath(new URL('../../', import.meta.url));
const MEMBERS_OPTIONS = ['members', 'servers', 'peers', 'seeds', 'targets'];
const SECURITY_OPTIONS = ['secret', 'tls', 'token', 'keys', 'password', 'encryption'];

/** Lists all exports with the TypeScript compiler. Takes a few seconds. */
export function readExports(): Export[] {
  const subpaths = entries.filter(({ subpath }) => subpath !== '.'); // the root only re-exports the other subpaths
  const { options } = ts.getParsedCommandLineOfConfigFile(`${root}tsconfig.json`, {}, ts.sys as never)!;
  const program = ts.createProgram(
    subpaths.map(({ source }) => root + source),
    options,
  );
  const checker = program.getTypeChecker();
  const found = new Map<string, Export>();
  for (const { name: subpath, source } of subpaths) {
    const module = checker.getSymbolAtLocation(program.getSourceFile(root + source)!)!;
    for (const alias of checker.getExportsOfModule(module)) {
      const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
      const isTypeOnly = alias.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration);
      if (symbol.valueDeclaration === undefined || isTypeOnly === true) continue;
      const key = `${symbol.valueDeclaration.getSourceFile().fileName} ${alias.name}`;
      const isDeprecated = [alias, symbol].some((one) => one.getJsDocTags().some(({ name }) => name === 'deprecated'));
      if (!found.has(key)) {
        const duties =
          isDeprecated || symbol.name.endsWith('Error')
            ? []
            : requiredChecksOf(checker, checker.getTypeOfSymbol(symbol));
        found.set(key, { name: alias.name, subpaths: [], duties });
      }
      found.get(key)!.subpaths.push(subpath);
    }
  }
  return [...found.values()];
}

function requiredChecksOf(checker: ts.TypeChecker, type: ts.Type): string[] {
  const typeOf = (symbol: ts.Symbol): ts.Type => checker.getTypeOfSymbol(symbol).getNonNullableType();
  const optionsOf = (signature: ts.Signature): string[] =>
    signature.parameters
      .filter(
        (parameter) => /options$/i.test(parameter.name) || /Options\b/.test(checker.typeToString(typeOf(parameter))),
      )
      .flatMap((parameter) => typeOf(parameter).getApparentProperties())
      .map(({ name }) => name);
  const isWait = (signature: ts.Signature): boolean =>
    optionsOf(signature).includes('signal') && signature.getReturnType().getProperty('then') !== undefined;

  const open = type.getProperty('open');
  const factories = open
    ? typeOf(open).getCallSignatures()
    : [...type.getCallSignatures(), ...type.getConstructSignatures()];
  const options = factories.flatMap(optionsOf);
  const members = factories
    .map((factory) => checker.getAwaitedType(factory.getReturnType()) ?? factory.getReturnType())
    .flatMap((result) => result.getProperties())
    .filter((member) => !member.name.startsWith('#'))
    .filter((member) => !member.getJsDocTags().some(({ name }) => name === 'internal'));
  const isClosable = members.some(({ name }) => name === 'close');
  const isFactory = isClosable || (options.length > 0 && !factories.some(isWait));
  const parameters = factories.flatMap((factory) => factory.parameters);
  const optionObjects = parameters.filter(({ name }) => /options$/i.test(name));
  const inputs = [...parameters, ...optionObjects.flatMap((parameter) => typeOf(parameter).getApparentProperties())];
  const isMembers = (input: ts.Symbol): boolean =>
    MEMBERS_OPTIONS.includes(input.name) && !(typeOf(input).flags & ts.TypeFlags.Number);
  const duties = [
    ...(inputs.some(isMembers) ? ['takesMembers'] : []),
    ...(members.some(({ name }) => name === 'isKnown' || name === 'endpoints') ? ['givesMembers'] : []),
    ...(isFactory ? ['make'] : []),
    ...(isClosable ? ['closes'] : []),
    ...(options.includes('onError') ? ['fails'] : []),
    ...SECURITY_OPTIONS.filter((name) => options.includes(name)).map((name) => `protects.${name}`),
    ...(factories.some(isWait) ? ['waits.call'] : []),
    ...members.filter((member) => typeOf(member).getCallSignatures().some(isWait)).map(({ name }) => `waits.${name}`),
  ];
  return [...new Set(duties)];
}
