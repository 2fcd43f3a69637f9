import { execFileSync } from 'node:child_process';
import ts from 'typescript';
import { expect, it } from 'vitest';
import { entries } from '../../scripts/entries.js';

it("no constructor's docstring hides the description of its class in an editor", { timeout: 600_000 }, () => {
  execFileSync(process.execPath, ['scripts/build/when-needed.js'], { stdio: 'pipe' });
  const files = entries.map(({ key }) => `dist/${key}.d.ts`);
  const program = ts.createProgram(files, { module: ts.ModuleKind.NodeNext, types: [] });
  const checker = program.getTypeChecker();
  const textOf = (one: ts.Symbol | ts.Signature) => ts.displayPartsToString(one.getDocumentationComment(checker));
  const classes = files
    .flatMap((file) => checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)!)!))
    .map((symbol) => (symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol))
    .filter(({ flags }) => flags & ts.SymbolFlags.Class);
  const isHidden = (symbol: ts.Symbol) =>
    checker
      .getTypeOfSymbol(symbol)
      .getConstructSignatures()
      .filter((signature) => textOf(signature) !== '' || signature.getJsDocTags().length > 0)
      .some((signature) => !textOf(signature).startsWith(textOf(symbol).split('\n')[0]!));
  expect(classes.length).toBeGreaterThan(100);
  expect([...new Set(classes.filter(isHidden).map(({ name }) => name))]).toEqual([]);
});
