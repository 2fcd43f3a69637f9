import { MalformedError } from '../../core/index.js';
import { JSON_TYPE } from '../codecs.js';

/** The content type of a request or an answer, without parameters: frameworks and proxies add `; charset=utf-8`. */
export function typeOf({ headers }: Request | Response): string | undefined {
  return bare(headers.get('content-type') ?? undefined);
}

/** The content type of an answer: that of the request, unless the client accepts only others. */
export function answerType(request: Request, known: ReadonlyMap<string, unknown>): string {
  const own = typeOf(request) ?? JSON_TYPE;
  const accepted = (request.headers.get('accept') ?? '*/*').split(',').map((range) => bare(range)!);
  const isOwn = accepted.some((range) => range === own || range === '*/*' || range === 'application/*');
  const found = (isOwn ? [own, ...accepted] : accepted).find((type) => known.has(type));
  return found ?? (known.has(own) ? own : JSON_TYPE);
}

function bare(type: string | undefined): string | undefined {
  return type?.split(';', 1)[0]!.trim().toLowerCase();
}

/** The header field with the time that the caller gives, in milliseconds. */
export const TIMEOUT = 'timeout-ms';

/** The longest time that it can say, 115 days. Without the field there is no limit. */
export const MAX_TIMEOUT = 9_999_999_999;

/** How much time a caller gives, in milliseconds. @throws MalformedError */
export function parseTimeout(text: string | null): number {
  if (text === null) return Infinity;
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new MalformedError(`${TIMEOUT} must be a whole number of milliseconds`);
}
