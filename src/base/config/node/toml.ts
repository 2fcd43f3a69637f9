import { unlessThrown } from '../../core/returned.js';
import { isGroup, type Path } from '../tree.js';
import { LineError, Lines, type ParsedFile } from './lines.js';
import { loadToml } from './load.js';

type Parse = (text: string) => unknown;

/** Reads TOML 1. */
export async function parseToml(text: string): Promise<ParsedFile> {
  const { parse, TomlError } = await loadToml();
  try {
    let lines: Lines | undefined;
    return { values: parse(text), lineOf: (path) => (lines ??= linesOf(text, parse)).get(path) };
  } catch (error) {
    if (!(error instanceof TomlError)) throw error;
    // Keep only the first line of the message. The rest quotes the file.
    const [what = ''] = error.message.replace(/^Invalid TOML document: /, '').split('\n');
    throw new LineError(error.line, what);
  }
}

/** The maximum number of characters to reparse when looking for line numbers. */
const MAX_SEARCH = 10_000_000;

/**
 * Finds the line number of each setting, for error messages. The parser reports no positions, so this reparses the file
 * one statement at a time. O(file size), or more with multi-line statements.
 */
function linesOf(text: string, parse: Parse): Lines {
  const found = new Lines();
  const note = (path: Path, value: unknown, line: number): void => {
    if (found.get(path) === undefined) found.set(path, line);
    if (!isGroup(value) && !Array.isArray(value)) return;
    for (const [name, part] of Object.entries(value)) note([...path, name], part, line);
  };
  const lines = text.split('\n');
  const counts = new Map<string, number>();
  let table: Path = [];
  let left = MAX_SEARCH;
  for (let first = 0, last = 0; last < lines.length && left > 0; last++) {
    const statement = lines.slice(first, last + 1).join('\n');
    left -= statement.length;
    const said = parsed(statement, parse);
    if (said === undefined) continue; // the statement continues on the next line
    const isTable = /^\s*\[/.test(statement);
    if (isTable) table = tableOf(said, /^\s*\[\[/.test(statement), counts);
    note(table, isTable ? null : said, first + 1);
    first = last + 1;
  }
  return found;
}

function parsed(statement: string, parse: Parse): unknown {
  return unlessThrown(() => parse(statement));
}

/** The path that a table header selects. `[a.b]` selects a table, and `[[a.b]]` a new item of an array. */
function tableOf(said: unknown, isItem: boolean, counts: Map<string, number>): Path {
  const path: string[] = [];
  for (let [part] = entriesOf(said); part !== undefined; [part] = entriesOf(part[1])) {
    path.push(part[0]);
    const key = JSON.stringify(path);
    if (isItem && Array.isArray(part[1])) counts.set(key, (counts.get(key) ?? -1) + 1);
    if (counts.has(key)) path.push(`${counts.get(key)}`);
  }
  return path;
}

function entriesOf(value: unknown): [string, unknown][] {
  return isGroup(value) ? Object.entries(value) : [];
}
