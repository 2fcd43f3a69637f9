import ts from 'typescript';
import { entries } from '../../scripts/entries.js';

/** An exported value that is meant for use in applications. */
export interface CalledName {
  readonly name: string;
  /** The import paths that export the value. */
  readonly modules: string[];
  readonly isConstant: boolean;
}

/**
 * Lists the built package's exported values, except error classes and values tagged as grouped, deprecated or internal.
 */
export function calledNames(): CalledName[] {
  const files = entries
    .filter(({ name }) => name !== 'quorate')
    .map(({ name, output }) => ({ module: name, file: output.replace(/\.js$/, '.d.ts') }));
  const program = ts.createProgram(
    files.map(({ file }) => file),
    { module: ts.ModuleKind.NodeNext, types: [] },
  );
  const checker = program.getTypeChecker();
  const found = new Map<ts.Symbol, CalledName>();
  for (const { module, file } of files) {
    for (const exported of checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!)) {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      const isClass = (symbol.flags & ts.SymbolFlags.Class) !== 0;
      if (symbol.valueDeclaration === undefined || (isClass && exported.name.endsWith('Error'))) continue;
      const tags = [exported, symbol].flatMap((one) => one.getJsDocTags(checker));
      if (tags.some(({ name }) => ['group', 'deprecated', 'internal'].includes(name))) continue;
      const isConstant = !isClass && checker.getTypeOfSymbol(symbol).getCallSignatures().length === 0;
      const { name = exported.name, modules = [] } = found.get(symbol) ?? {};
      found.set(symbol, { name, modules: [...modules, module], isConstant });
    }
  }
  return [...found.values()];
}
