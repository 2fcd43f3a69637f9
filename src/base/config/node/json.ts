import type { Path } from '../tree.js';
import { checkWritten, LineError, Lines, type ParsedFile } from './lines.js';

const MAX_DEPTH = 100;
/** Whitespace, line comments and block comments. */
const GAP = /(?:\s+|\/\/[^\n]*|\/\*[^]*?\*\/)*/y;
const STRING = /"(?:[^"\\\n]|\\.)*"/y;
const WORD = /[-+.\w]+/y;

/** Parses JSON with comments and trailing commas. */
export function parseJson(text: string): ParsedFile {
  return new JsonReader(text).read();
}

class JsonReader {
  readonly #text: string;
  readonly #lines = new Lines();
  #at = 0;
  /** The line number at offset `#countedTo`. Cached, so that each newline is counted once. */
  #line = 1;
  #counted = 0;

  constructor(text: string) {
    this.#text = text;
  }

  read(): ParsedFile {
    const values = this.#value([]);
    if (this.#next() !== undefined) this.#fail('unexpected text after the end; look for an extra } or a second value');
    return { values, lineOf: (path) => this.#lines.get(path) };
  }

  #fail(message: string): never {
    throw new LineError(this.#lineHere(), message);
  }

  #lineHere(): number {
    for (; this.#counted < this.#at; this.#counted++) if (this.#text[this.#counted] === '\n') this.#line++;
    return this.#line;
  }

  /** Consumes and returns a match at the current offset; an empty string if there is no match. */
  #take(pattern: RegExp): string {
    pattern.lastIndex = this.#at;
    const [found = ''] = pattern.exec(this.#text) ?? [];
    this.#at += found.length;
    return found;
  }

  /** Skips whitespace and comments, and returns the next character without consuming it. */
  #next(): string | undefined {
    this.#take(GAP);
    return this.#text[this.#at];
  }

  #value(path: Path): unknown {
    if (path.length > MAX_DEPTH) this.#fail(`values are nested more than ${MAX_DEPTH} levels deep`);
    const sign = this.#next();
    this.#lines.set(path, this.#lineHere());
    if (sign === '{') return this.#group(path);
    if (sign === '[') return this.#list(path);
    if (sign === '"') return this.#string();
    const word = this.#take(WORD);
    if (/^-?[\d.]/.test(word)) checkWritten(word, this.#lineHere());
    try {
      return JSON.parse(word) as unknown;
    } catch {
      return this.#fail(
        sign === undefined ? 'the file ends too early' : 'a value is missing, or a string lacks its double quotes',
      );
    }
  }

  #string(): string {
    const found = this.#take(STRING);
    try {
      return JSON.parse(found.replaceAll('\t', '\\t')) as string;
    } catch {
      return this.#fail(
        found === '' ? 'a string lacks its closing "' : 'a string has an invalid escape: write \\\\ for a backslash',
      );
    }
  }

  #group(path: Path): unknown {
    const parts = new Map<string, unknown>();
    this.#items('}', () => {
      if (this.#next() !== '"') this.#fail('a name must be in double quotes');
      const name = this.#string();
      if (parts.has(name)) this.#fail('a name appears twice: remove one');
      if (this.#next() !== ':') this.#fail('a colon is missing after a name');
      this.#at++;
      parts.set(name, this.#value([...path, name]));
    });
    return Object.fromEntries(parts);
  }

  #list(path: Path): unknown[] {
    const items: unknown[] = [];
    this.#items(']', () => items.push(this.#value([...path, `${items.length}`])));
    return items;
  }

  /** Reads comma-separated items up to the closing bracket `end`. */
  #items(end: string, readItem: () => void): void {
    this.#at++;
    while (this.#next() !== end) {
      readItem();
      const sign = this.#next();
      if (sign === ',') this.#at++;
      else if (sign !== end) this.#fail(`a comma or ${end} is missing`);
    }
    this.#at++;
  }
}
