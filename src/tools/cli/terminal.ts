import type { Streams } from './shell.js';

/** What steers a terminal, ends a line, or changes the direction of a text. */
const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

const SHORT: Readonly<Record<string, string | undefined>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** As in JSON, so that a line of JSON keeps its values. */
function escaped(control: string): string {
  return SHORT[control] ?? `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** A value for a row or a sentence: control codes, line breaks and tabs are written out, so it cannot forge a row or a column. */
export function asText(value: string): string {
  return value.replace(CONTROL, escaped);
}

/** As {@link asText}, for whole lines: line breaks and tabs stay. */
function asLines(text: string): string {
  return text.replace(CONTROL, (control) => (control === '\n' || control === '\t' ? control : escaped(control)));
}

/** Streams that let no control code reach a terminal or a message. Output into a pipe or a file stays exact. */
export function withoutControlCodes({ out, error, isTerminal = false, closed }: Streams): Streams {
  return {
    out: isTerminal ? (text) => out(asLines(text)) : out,
    error: (text) => error(asLines(text)),
    isTerminal,
    closed,
  };
}
