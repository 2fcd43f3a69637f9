import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { entries } from '../../../scripts/entries.js';

const root = fileURLToPath(new URL('../../../', import.meta.url));

const isOurs = (node: ts.Node): boolean => node.getSourceFile().fileName.startsWith(`${root}src/`);

/**
 * Lists the public functions and methods that return a promise, as `function` and `Type.method`. It follows results and
 * properties, so it also finds the methods of objects that only other methods return. Takes a few seconds.
 */
export function readPublicCalls(): string[] {
  const sources = entries.map(({ source }) => root + source);
  const { options } = ts.getParsedCommandLineOfConfigFile(`${root}tsconfig.json`, {}, ts.sys as never)!;
  const program = ts.createProgram(sources, options);
  const checker = program.getTypeChecker();
  const calls = new Set<string>();
  const visited = new Set<ts.Node>();

  /** Visits a function, class, method or property. */
  function visitValue(name: string, type: ts.Type): void {
    for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
      const result = signature.getReturnType();
      if (partsOf(result).some((part) => part.getProperty('then') !== undefined)) calls.add(name);
      visitMembers(name, checker.getAwaitedType(result) ?? result);
      // The objects that the user's functions get, such as a job.
      for (const parameter of signature.parameters) visitArguments(checker.getTypeOfSymbol(parameter));
      // A function that returns a function, such as `wrap`.
      if (result.getCallSignatures().length > 0 && !name.endsWith('()')) visitValue(`${name}()`, result);
    }
    visitMembers(name, type);
  }

  function visitArguments(callback: ts.Type): void {
    for (const { parameters } of callback.getNonNullableType().getCallSignatures())
      for (const parameter of parameters) visitMembers(parameter.name, checker.getTypeOfSymbol(parameter));
  }

  function visitMembers(path: string, type: ts.Type): void {
    for (const part of partsOf(type)) {
      if (checker.isArrayType(part)) visitMembers(path, checker.getTypeArguments(part as ts.TypeReference)[0]!);
      for (const member of part.getProperties()) {
        const declaration = member.declarations?.[0];
        if (declaration === undefined || visited.has(declaration) || !isPublic(member, declaration)) continue;
        visited.add(declaration);
        visitValue(
          `${ownerOf(declaration) ?? path}.${member.name}`,
          checker.getTypeOfSymbol(member).getNonNullableType(),
        );
      }
    }
  }

  for (const source of sources) {
    for (const alias of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(source)!)!)) {
      const symbol = alias.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(alias) : alias;
      const isTypeOnly = alias.declarations?.some(ts.isTypeOnlyImportOrExportDeclaration) === true;
      if (
        !isTypeOnly &&
        (symbol.flags & (ts.SymbolFlags.Function | ts.SymbolFlags.Class | ts.SymbolFlags.Variable)) !== 0
      )
        visitValue(symbol.name, checker.getTypeOfSymbol(symbol));
    }
  }
  return [...calls].sort();
}

const partsOf = (type: ts.Type): readonly ts.Type[] => (type.isUnion() ? type.types : [type]);

function isPublic(member: ts.Symbol, declaration: ts.Declaration): boolean {
  return (
    isOurs(declaration) &&
    !/^(#|__@)/.test(member.name) &&
    (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) === 0 &&
    !ts.getJSDocTags(declaration).some(({ tagName }) => tagName.text === 'internal')
  );
}

/** The name of the class, interface or type alias that declares a member. */
function ownerOf({ parent }: ts.Declaration): string | undefined {
  const owner = ts.isTypeLiteralNode(parent) ? parent.parent : parent;
  const isNamed = ts.isClassDeclaration(owner) || ts.isInterfaceDeclaration(owner) || ts.isTypeAliasDeclaration(owner);
  return isNamed ? owner.name?.text : undefined;
}
