import { fileURLToPath } from 'node:url';

/** The service that both libraries serve and call. */
export const PROTO = fileURLToPath(new URL('./echo.proto', import.meta.url));

/** Each call has a deadline, as ours do by default. */
export const TIMEOUT_MS = 30_000;

export interface Text {
  readonly text: string;
}

/** Throws unless the response equals the request. */
export function checkEcho(sent: string, { text }: Text): void {
  if (text !== sent) throw new Error(`the server answered "${text}"`);
}

export interface Batch {
  readonly sources: readonly { readonly scopes: readonly { readonly spans: readonly unknown[] }[] }[];
}

export function countSpans({ sources }: Batch): Text {
  return { text: String(sources[0]!.scopes[0]!.spans.length) };
}
