/**
 * A JSON parser for settings files. Unlike `JSON.parse`, it records the line of each setting, and its errors never
 * quote the file.
 */
import { MAX_DEPTH, type Path } from '../tree.ts';
import { checkNumberLiteral, LineError, LineIndex, type ParsedFile } from './lines.ts';

/** Whitespace, line comments and block comments. */
const TRIVIA = /(?:\s+|\/\/[^\n]*|\/\*[^]*?\*\/)*/y;
const STRING = /"(?:[^"\\\n]|\\.)*"/y;
const WORD = /[-+.\w]+/y;

/** Parses JSON with comments and trailing commas. */
export function parseJson(text: string): ParsedFile {
  return new JsonReader(text).read();
}

class JsonReader {
  readonly #text: string;
  readonly #lines = new LineIndex();
  #offset = 0;
  /** The line number at offset `#countedTo`. Cached, so that each newline is counted once. */
  #line = 1;
  #countedTo = 0;

  constructor(text: string) {
    this.#text = text;
  }

  read(): ParsedFile {
    const values = this.#readValue([]);
    if (this.#peek() !== undefined) this.#fail('unexpected text after the end; look for an extra } or a second value');
    return { values, lineOf: (path) => this.#lines.get(path) };
  }

  #fail(message: string): never {
    throw new LineError(this.#currentLine(), message);
  }

  #currentLine(): number {
    for (; this.#countedTo < this.#offset; this.#countedTo++) if (this.#text[this.#countedTo] === '\n') this.#line++;
    return this.#line;
  }

  /** Consumes and returns a match at the current offset; an empty string if there is no match. */
  #consume(pattern: RegExp): string {
    pattern.lastIndex = this.#offset;
    const [found = ''] = pattern.exec(this.#text) ?? [];
    this.#offset += found.length;
    return found;
  }

  /** Skips whitespace and comments, and returns the next character without consuming it. */
  #peek(): string | undefined {
    this.#consume(TRIVIA);
    return this.#text[this.#offset];
  }

  #readValue(path: Path): unknown {
    if (path.length > MAX_DEPTH) this.#fail(`values are nested more than ${MAX_DEPTH} levels deep`);
    const char = this.#peek();
    this.#lines.set(path, this.#currentLine());
    if (char === '{') return this.#readObject(path);
    if (char === '[') return this.#readArray(path);
    if (char === '"') return this.#readString();
    const word = this.#consume(WORD);
    if (/^-?[\d.]/.test(word)) checkNumberLiteral(word, this.#currentLine());
    try {
      return JSON.parse(word) as unknown;
    } catch {
      return this.#fail(
        char === undefined ? 'the file ends too early' : 'a value is missing, or a string lacks its double quotes',
      );
    }
  }

  #readString(): string {
    const found = this.#consume(STRING);
    try {
      return JSON.parse(found.replaceAll('\t', '\\t')) as string;
    } catch {
      return this.#fail(
        found === '' ? 'a string lacks its closing "' : 'a string has an invalid escape: write \\\\ for a backslash',
      );
    }
  }

  #readObject(path: Path): unknown {
    const parts = new Map<string, unknown>();
    this.#readItems('}', () => {
      if (this.#peek() !== '"') this.#fail('a name must be in double quotes');
      const name = this.#readString();
      if (parts.has(name)) this.#fail('a name appears twice: remove one');
      if (this.#peek() !== ':') this.#fail('a colon is missing after a name');
      this.#offset++;
      parts.set(name, this.#readValue([...path, name]));
    });
    return Object.fromEntries(parts);
  }

  #readArray(path: Path): unknown[] {
    const items: unknown[] = [];
    this.#readItems(']', () => items.push(this.#readValue([...path, `${items.length}`])));
    return items;
  }

  /** Reads comma-separated items up to the closing bracket `end`. */
  #readItems(end: string, readItem: () => void): void {
    this.#offset++;
    while (this.#peek() !== end) {
      readItem();
      const char = this.#peek();
      if (char === ',') this.#offset++;
      else if (char !== end) this.#fail(`a comma or ${end} is missing`);
    }
    this.#offset++;
  }
}
