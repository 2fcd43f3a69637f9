import { readdirSync, readFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import ts from 'typescript';
import { entries } from '../../scripts/entries.js';
import { labels } from '../../scripts/guides/stability.js';

const root = fileURLToPath(new URL('../../', import.meta.url));

export const isStable = (path: string): boolean => labels.get(path) === 'stable';

/** A guide whose first import path is stable. */
export interface StableGuide {
  readonly file: string;
  /** The import paths that it explains. */
  readonly paths: readonly string[];
  /** What its code imports from this package. */
  readonly imports: readonly { readonly name: string; readonly path: string; readonly isType: boolean }[];
  /** The error classes that its text or code names. */
  readonly errors: readonly string[];
}

export function readStableGuides(): StableGuide[] {
  const folder = `${root}docs/guide/`;
  const files = readdirSync(folder, { recursive: true, encoding: 'utf8' }).filter((file) => file.endsWith('.md'));
  const guides = files.map((file): StableGuide => {
    const text = readFileSync(folder + file, 'utf8');
    const api = /^api:\s*\[([^\]]*)/m.exec(text)?.[1]?.match(/[\w/-]+/g) ?? [];
    const imports = [...text.matchAll(/^import (type )?\{([^}]*)\} from '(quorate[^']*)'/gm)].flatMap(
      ([, allTypes, names, path]) =>
        Array.from(names!.matchAll(/(?:^|,)\s*(type )?(\w+)/g), ([, type, name]) => ({
          name: name!,
          path: path!,
          isType: (allTypes ?? type) !== undefined,
        })),
    );
    const errors = [...new Set(text.match(/(?<!\.)\b[A-Z]\w+Error\b/g))].filter((name) => !(name in globalThis));
    return { file, paths: api.map((path) => `quorate/${path}`), imports, errors };
  });
  return guides.filter(({ paths }) => isStable(paths[0] ?? ''));
}

const subpaths = entries.filter(({ subpath }) => subpath !== '.'); // the root only re-exports the other subpaths
const { options } = ts.getParsedCommandLineOfConfigFile(`${root}tsconfig.json`, {}, ts.sys as never)!;
const program = ts.createProgram(
  subpaths.map(({ source }) => root + source),
  options,
);
const checker = program.getTypeChecker();

const resolve = (symbol: ts.Symbol): ts.Symbol =>
  symbol.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(symbol) : symbol;

/** The values and types that an import path exports. */
export function exportsOf(path: string): ts.Symbol[] {
  const { source } = subpaths.find(({ name }) => name === path)!;
  return checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(root + source)!)!);
}

/**
 * Finds the types that the public signatures of stable paths name, and that only beta paths export. Each result is
 * `TYPE, for EXPORT of PATH`.
 */
export function findBetaTypesInStablePaths(): string[] {
  const exportedBy = (stable: boolean): Set<ts.Symbol> =>
    new Set(subpaths.flatMap(({ name }) => (isStable(name) === stable ? exportsOf(name).map(resolve) : [])));
  const [stable, beta] = [exportedBy(true), exportedBy(false)];

  const found: string[] = [];
  const seen = new Set(stable);
  function visit(node: ts.Node, origin: string): void {
    if (isHidden(node)) return;
    const name = referencedName(node);
    const referenced = name && checker.getSymbolAtLocation(name);
    const symbol = referenced && resolve(referenced);
    if (symbol !== undefined && !seen.has(symbol)) {
      seen.add(symbol);
      const declarations = symbol.declarations?.filter((one) => one.getSourceFile().fileName.startsWith(`${root}src`));
      if (beta.has(symbol)) found.push(`${symbol.name}, for ${origin}`);
      for (const declaration of declarations ?? []) visit(declaration, origin);
    }
    ts.forEachChild(node, (child) => visit(child, origin));
  }
  for (const { name } of subpaths.filter(({ name }) => isStable(name))) {
    for (const alias of exportsOf(name)) {
      if (alias.getJsDocTags().some((tag) => tag.name === 'deprecated')) continue;
      for (const declaration of resolve(alias).declarations ?? []) visit(declaration, `${alias.name} of ${name}`);
    }
  }
  return found;
}

/** Whether the published declarations leave this node out. */
function isHidden(node: ts.Node): boolean {
  const { parent } = node;
  if (ts.isBlock(node) || ('initializer' in parent && parent.initializer === node && 'type' in parent && parent.type))
    return true;
  if (ts.isClassElement(node) && node.name !== undefined && ts.isPrivateIdentifier(node.name)) return true;
  if (ts.canHaveModifiers(node) && ts.getModifiers(node)?.some(({ kind }) => kind === ts.SyntaxKind.PrivateKeyword))
    return true;
  return ts.getJSDocTags(node).some(({ tagName }) => tagName.text === 'internal');
}

function referencedName(node: ts.Node): ts.Node | undefined {
  if (ts.isTypeReferenceNode(node)) return node.typeName;
  if (ts.isTypeQueryNode(node)) return node.exprName;
  return ts.isExpressionWithTypeArguments(node) ? node.expression : undefined;
}
