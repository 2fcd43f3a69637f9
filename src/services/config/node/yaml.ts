/** Parses YAML settings files with the `yaml` package, and records the line number of each setting. */
import { MAX_DEPTH, type Path } from '../tree.ts';
import { checkNumberLiteral, LineError, LineIndex, NO_BREAK_SPACE, type ParsedFile } from './lines.ts';
import { loadYaml, type YamlNode, type YamlPair } from './load.ts';

const NOT_A_SETTING_MESSAGE = 'a line is not a setting such as port: 80; there must be a space after the colon';
const TOO_DEEP_MESSAGE = `values are nested more than ${MAX_DEPTH} levels deep`;
/** Our own messages for the parser's error codes. The parser's messages may quote the file, and so leak secrets. */
const ERROR_MESSAGES: Readonly<Record<string, string>> = {
  RESOURCE_EXHAUSTION: TOO_DEEP_MESSAGE,
  TAB_AS_INDENT: 'a line is indented with a tab: use spaces',
  BAD_INDENT: 'a line is indented differently from its neighbours, or an earlier bracket is not closed',
  MISSING_CHAR: 'a quote, a bracket, a comma or a colon is missing',
  MULTIPLE_DOCS: 'there is more than one document: remove the --- and what follows, or save them as two files',
  BLOCK_AS_IMPLICIT_KEY: 'a value contains a colon and needs quotes, or a line is indented too far',
  MULTILINE_IMPLICIT_KEY: NOT_A_SETTING_MESSAGE,
  BAD_DQ_ESCAPE: 'a string has an invalid escape: write \\\\ for a backslash, or use single quotes',
};
const SPECIAL_CHARACTER_MESSAGE =
  'a value begins with a special character of YAML, such as ! * & @ %: put it in quotes';

/** Parses YAML 1.2 with merge keys (`<<`). A key without a value counts as not set. */
export async function parseYaml(text: string): Promise<ParsedFile> {
  const { isAlias, isMap, isScalar, isSeq, LineCounter, parseDocument } = await loadYaml();
  const counter = new LineCounter();
  // The parser's check for duplicate keys is quadratic, so `walk` checks them instead.
  const options = { merge: true, uniqueKeys: false, prettyErrors: false, lineCounter: counter };
  const document = parseDocument(text, { ...options, logLevel: 'error' });
  const lineAt = (offset: number): number => counter.linePos(offset).line;
  const [problem] = [...document.errors, ...document.warnings];
  if (problem !== undefined)
    throw new LineError(lineAt(problem.pos[0]), ERROR_MESSAGES[problem.code] ?? SPECIAL_CHARACTER_MESSAGE);

  const { contents } = document;
  if (isScalar(contents) && typeof contents.value === 'string') {
    throw new LineError(lineAt(contents.range?.[0] ?? 0), NOT_A_SETTING_MESSAGE);
  }

  const lines = new LineIndex();
  const emptyPaths: Path[] = [];
  const isEmpty = (node: unknown): boolean =>
    node === null ||
    (isScalar(node) && node.value === null && !node.source && node.tag === undefined && !isAliased(node));
  const isAliased = ({ anchor }: { readonly anchor?: string }): boolean =>
    anchor !== undefined && text.includes(`*${anchor}`);
  // Checks names, aliases and numbers, records line numbers, and removes the keys that have no value.
  const walk = (node: unknown, path: Path): void => {
    if (isMap(node)) {
      const names = new Set<unknown>();
      for (const { key, value } of node.items as YamlPair<YamlNode, YamlNode | null>[]) {
        const name = isScalar(key) ? key.value : key;
        if (names.has(name)) throw new LineError(lineAt(key.range?.[0] ?? 0), 'a name appears twice: remove one');
        names.add(name);
        // `withLikelyCause` completes this message by saying that the line has a no-break space.
        if (isScalar(key) && [key.source?.at(0), key.source?.at(-1)].some((char = '') => NO_BREAK_SPACE.test(char)))
          throw new LineError(lineAt(key.range?.[0] ?? 0), 'it is at the start or end of a name');
        const child = [...path, isScalar(key) ? String(key.value) : String(key)];
        lines.set(child, lineAt(key.range?.[0] ?? 0));
        if (isEmpty(value)) emptyPaths.push(child);
        walk(value, child);
      }
      node.items = node.items.filter(({ value }) => !isEmpty(value));
    } else if (isSeq(node)) {
      node.items.forEach((item, i) => walk(item, [...path, `${i}`]));
    } else if (isAlias(node) && node.resolve(document) === undefined) {
      throw new LineError(lineAt(node.range?.[0] ?? 0), SPECIAL_CHARACTER_MESSAGE);
    } else if (isScalar(node) && typeof node.value === 'number') {
      checkNumberLiteral(node.source ?? '', lineAt(node.range?.[0] ?? 0));
    }
  };
  walk(contents, []);
  return { values: valuesOf(document) ?? {}, empty: emptyPaths, lineOf: (path) => lines.get(path) };
}

function valuesOf(document: { toJS(): unknown }): unknown {
  try {
    return document.toJS();
  } catch {
    throw new LineError(1, 'aliases (*) expand to too much data: use fewer');
  }
}
