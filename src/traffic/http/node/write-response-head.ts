import { validateHeaderName, validateHeaderValue, type ServerResponse } from 'node:http';
import type { ResponseHead } from './response-head.js';

/** What the proxy has to say in the head of an answer. */
export interface WriteResponseHeadOptions {
  /** Whether the client is asked to make no further request on its connection. */
  readonly isLast: boolean;
  /** Gives the `Set-Cookie` fields for the client, of those of the server; undefined to leave them as they are. */
  readonly setCookies: ((fields: readonly string[]) => readonly string[]) | undefined;
}

/** Passes the head of an answer on. @throws what `node:http` says of names and values that no field may have */
export function writeResponseHead(
  response: ServerResponse,
  { status, message, fields, trailer }: ResponseHead,
  { isLast, setCookies }: WriteResponseHeadOptions,
): void {
  if (isLast) response.shouldKeepAlive = false;
  let all = setCookies === undefined ? fields : withSetCookies(fields, setCookies);
  if (trailer !== undefined && !isOldClient(response)) all = [...all, 'Trailer', trailer];
  const hasFields = response.getHeaderNames().length > 0;
  // What has been set, or that there is no body, would stay for the answer that takes the place of a refused one.
  if (hasFields || status === 204 || status === 304) checkHead(message, all);
  if (!hasFields) {
    response.writeHead(status, message, all);
    return;
  }
  // Somebody has set some before, which would replace all but the last of several with the same name.
  for (let i = 0; i < all.length; i += 2) response.appendHeader(all[i]!, all[i + 1]!);
  response.writeHead(status, message);
}

/** @throws what `node:http` says of characters that a head may not have */
export function checkHead(message: string, fields: readonly string[]): void {
  validateHeaderValue('status', message);
  for (let i = 0; i < fields.length; i += 2) {
    validateHeaderName(fields[i]!);
    validateHeaderValue(fields[i]!, fields[i + 1]!);
  }
}

/** The links of a field: a comma ends one, except in a URL or in quotes. */
const LINKS = /<[^>]*>(?:"[^"]*"|[^,"])*/g;

/** Passes on the links of an answer with status 103, if the client and `node:http` can take them. */
export function writeEarlyHints(response: ServerResponse, { fields }: ResponseHead): void {
  if (isOldClient(response)) return;
  const values = fields.filter((_, i) => i % 2 === 1 && fields[i - 1]!.toLowerCase() === 'link');
  try {
    checkHead('', fields);
    response.writeEarlyHints({ link: values.flatMap((value) => value.match(LINKS) ?? []).map((link) => link.trim()) });
  } catch {
    // It refuses some valid links, too. The answer is complete without hints.
  }
}

/** HTTP/1.0 has neither chunks nor answers before the answer. */
function isOldClient({ req }: ServerResponse): boolean {
  return req.httpVersion !== '1.1';
}

/** The fields of an answer, with other cookies. */
export function withSetCookies(
  fields: readonly string[],
  setCookies: (fields: readonly string[]) => readonly string[],
): string[] {
  const others: string[] = [];
  const cookies: string[] = [];
  for (let i = 0; i < fields.length; i += 2) {
    if (fields[i]!.toLowerCase() === 'set-cookie') cookies.push(fields[i + 1]!);
    else others.push(fields[i]!, fields[i + 1]!);
  }
  for (const cookie of setCookies(cookies)) others.push('Set-Cookie', cookie);
  return others;
}
