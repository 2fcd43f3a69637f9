/** Parses TOML settings files with `smol-toml`, and finds the line number of each setting. */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { findTooDeep, isGroup, MAX_DEPTH, type Path } from '../tree.ts';
import { LineError, LineIndex, type ParsedFile } from './lines.ts';
import { loadToml } from './load.ts';

type Parse = (text: string) => unknown;

/** Reads TOML 1. */
export async function parseToml(text: string): Promise<ParsedFile> {
  const { parse, TomlError } = await loadToml();
  try {
    let lines: LineIndex | undefined;
    const values = parse(text);
    // Dotted keys nest without any limit of the parser.
    if (findTooDeep(values) !== undefined) {
      const line = text.split('\n').findIndex((each) => each.split('.', MAX_DEPTH).length === MAX_DEPTH) + 1;
      throw new LineError(line || 1, `values are nested more than ${MAX_DEPTH} levels deep`);
    }
    return { values, lineOf: (path) => (lines ??= indexLines(text, parse)).get(path) };
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    // Keep only the first line of the message. The rest quotes the file.
    const [summary = ''] = error.message.replace(/^Invalid TOML document: /, '').split('\n');
    throw new LineError(error.line, summary);
  }
}

/** The maximum number of characters to reparse when looking for line numbers. */
const MAX_REPARSED_CHARS = 10_000_000;

/**
 * Finds the line number of each setting, for error messages. The parser reports no positions, so this reparses the file
 * one statement at a time. O(file size), or more with multi-line statements.
 */
function indexLines(text: string, parse: Parse): LineIndex {
  const index = new LineIndex();
  const record = (path: Path, value: unknown, line: number): void => {
    if (index.get(path) === undefined) index.set(path, line);
    if (!isGroup(value) && !Array.isArray(value)) return;
    for (const [name, part] of Object.entries(value)) record([...path, name], part, line);
  };
  const lines = text.split('\n');
  const arrayIndexes = new Map<string, number>();
  let table: Path = [];
  let budget = MAX_REPARSED_CHARS;
  for (let first = 0, last = 0; last < lines.length && budget > 0; last++) {
    const statement = lines.slice(first, last + 1).join('\n');
    budget -= statement.length;
    const values = tryParse(statement, parse);
    if (values === undefined) continue; // the statement continues on the next line
    const isTable = /^\s*\[/.test(statement);
    if (isTable) table = resolveTablePath(values, /^\s*\[\[/.test(statement), arrayIndexes);
    record(table, isTable ? null : values, first + 1);
    first = last + 1;
  }
  return index;
}

function tryParse(statement: string, parse: Parse): unknown {
  return tryOrUndefined(() => parse(statement));
}

/**
 * Returns the path that a parsed table header selects. `[a.b]` selects a table, and `[[a.b]]` a new item of an array.
 * `arrayIndexes` tracks the index of the latest item of each array.
 */
function resolveTablePath(header: unknown, isArrayItem: boolean, arrayIndexes: Map<string, number>): Path {
  const path: string[] = [];
  for (let [part] = entriesOf(header); part !== undefined; [part] = entriesOf(part[1])) {
    path.push(part[0]);
    const key = JSON.stringify(path);
    if (isArrayItem && Array.isArray(part[1])) arrayIndexes.set(key, (arrayIndexes.get(key) ?? -1) + 1);
    if (arrayIndexes.has(key)) path.push(`${arrayIndexes.get(key)}`);
  }
  return path;
}

function entriesOf(value: unknown): [string, unknown][] {
  return isGroup(value) ? Object.entries(value) : [];
}
