import type { Streams } from './shell.ts';

/** Matches control characters, line separators and bidirectional text controls. */
const CONTROL = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu;

const SHORT_ESCAPES: Readonly<Record<string, string | undefined>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Uses JSON escapes, so that escaping a line of JSON does not change its values. */
function escapeChar(control: string): string {
  return SHORT_ESCAPES[control] ?? `\\u${control.charCodeAt(0).toString(16).padStart(4, '0')}`;
}

/** Escapes control characters, line breaks and tabs, so that a value cannot forge a row or a column. */
export function escapeControls(value: string): string {
  return value.replace(CONTROL, escapeChar);
}

/** Like {@link escapeControls}, but keeps line breaks and tabs. */
function escapeMultiline(text: string): string {
  return text.replace(CONTROL, (control) => (control === '\n' || control === '\t' ? control : escapeChar(control)));
}

/**
 * Wraps streams to escape control characters in terminal output and error messages. Output to a pipe or file is
 * unchanged.
 */
export function withoutControlCodes({ out, error, isTerminal = false, closed }: Streams): Streams {
  return {
    out: isTerminal ? (text) => out(escapeMultiline(text)) : out,
    error: (text) => error(escapeMultiline(text)),
    isTerminal,
    closed,
  };
}
