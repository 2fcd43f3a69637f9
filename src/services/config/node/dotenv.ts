/** A parser for `.env` files. */
import type { Definition } from '../source.ts';
import { LineError } from './lines.ts';

/** Matches `NAME=`, with an optional `export`. */
const NAME = /^[^\S\n]*(?:export[^\S\n]+)?([\w.-]+)[^\S\n]*=[^\S\n]*/;
/** Matches the rest of a line if it has only whitespace or a comment. */
const LINE_END = /^[^\S\n]*(?:#[^\n]*)?(?:\n|$)/;

/** A variable in a `.env` file, with its line number. */
export interface DotenvVariable {
  readonly name: string;
  readonly text: string;
  readonly line: number;
  /** Whether the value is in single quotes. */
  readonly isLiteral: boolean;
  /** Whether an unquoted value ends at a `#` that follows it directly. A shell keeps that `#` and the rest. */
  readonly endsAtHash: boolean;
}

/**
 * Reads `.env` files as dotenv and Node.js do: `#` begins a comment, `"a\nb"` has two lines, and `$B` stays as it is.
 * Throws for syntax that those two parsers read differently.
 */
export function parseDotenv(text: string): DotenvVariable[] {
  const variables: DotenvVariable[] = [];
  let line = 1;
  for (let remaining = text; remaining !== '';) {
    const [blank = ''] = LINE_END.exec(remaining) ?? [];
    if (blank !== '') {
      remaining = remaining.slice(blank.length);
      line++;
      continue;
    }
    const [start, name] = NAME.exec(remaining) ?? [];
    if (start === undefined || name === undefined) throw new LineError(line, 'a line is not of the form NAME=value');
    const { value, length } = parseValue(remaining.slice(start.length), line);
    const endsAtHash = remaining.startsWith(`${start}${value}#`) && /\S$/.test(start + value);
    variables.push({ name, text: value, line, isLiteral: remaining[start.length] === "'", endsAtHash });
    line += remaining.slice(0, start.length + length).split('\n').length - 1;
    remaining = remaining.slice(start.length + length);
  }
  return variables;
}

/** Converts a variable's value to the reference syntax of settings. A single-quoted value has its `${` escaped. */
export function templateOf({ text, isLiteral }: DotenvVariable): string {
  return isLiteral ? text.replaceAll('${', () => '$${') : text;
}

/** Converts a variable of the file at `path` to its definition, with its problem and warning, if any. */
export function definitionOf(variable: DotenvVariable, path: string): Definition {
  const { name, line, isLiteral, endsAtHash } = variable;
  const warning = ambiguityWarning(variable);
  return {
    template: templateOf(variable),
    line,
    isLiteral,
    problem: endsAtHash
      ? `a # cuts the value of ${name} in line ${line}; put the value in quotes to keep it, or a space before a comment`
      : undefined,
    warning: warning && `${path}:${line}: ${warning}`,
  };
}

/** A warning for a value that Compose, dotenv and Node.js read differently. */
function ambiguityWarning({ text, isLiteral }: DotenvVariable): string | undefined {
  if (isLiteral)
    return /\$\$\{|\$\{.+\}/.test(text)
      ? 'single quotes keep ${ as it is; use double quotes, with ${NAME} for a reference or $${ for the text ${'
      : undefined;
  return /\$\$(?!\{)|\\\$/.test(text)
    ? '$$ and \\$ are kept as they are, but other tools read one $; put the exact value in single quotes'
    : undefined;
}

/** Parses the value at the start of `text`. Also returns the number of characters consumed. */
function parseValue(text: string, line: number): { readonly value: string; readonly length: number } {
  const quote = text[0] ?? '';
  if (quote === '' || !'"\'`'.includes(quote)) {
    const [whole = ''] = /^[^\n]*\n?/.exec(text) ?? [];
    return { value: whole.replace(/#[^]*$/, '').trim(), length: whole.length };
  }
  const end = text.indexOf(quote, 1);
  if (end < 0) throw new LineError(line, `a string lacks its closing ${quote}`);
  const value = text.slice(1, end);
  if (quote === '"' && value.endsWith('\\')) throw new LineError(line, 'a string contains \\": use single quotes');
  const rest = LINE_END.exec(text.slice(end + 1));
  if (rest === null) throw new LineError(line, `unexpected text after the closing ${quote}`);
  return { value: quote === '"' ? value.replaceAll('\\n', '\n') : value, length: end + 1 + rest[0].length };
}
