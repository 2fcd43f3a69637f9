import type { Streams } from './shell.js';

/** Matches control characters, line separators and bidirectional text controls. */
const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

const SHORT: Readonly<Record<string, string | undefined>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Uses JSON escapes, so that escaping a line of JSON does not change its values. */
function escaped(control: string): string {
  return SHORT[control] ?? `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Escapes control characters, line breaks and tabs, so that a value cannot forge a row or a column. */
export function asText(value: string): string {
  return value.replace(CONTROL, escaped);
}

/** Like {@link escapeControls}, but keeps line breaks and tabs. */
function asLines(text: string): string {
  return text.replace(CONTROL, (control) => (control === '\n' || control === '\t' ? control : escaped(control)));
}

/**
 * Wraps streams to escape control characters in terminal output and error messages. Output to a pipe or file is
 * unchanged.
 */
export function withoutControlCodes({ out, error, isTerminal = false, closed }: Streams): Streams {
  return {
    out: isTerminal ? (text) => out(asLines(text)) : out,
    error: (text) => error(asLines(text)),
    isTerminal,
    closed,
  };
}
