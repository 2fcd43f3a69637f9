import { STATUS_CODES, type IncomingMessage } from 'node:http';
import { InvalidOptionError, isQuorateError } from '../../../core/errors.ts';
import { NoAnswerError } from '../errors.ts';

/** Why the proxy has no response from a server. */
export interface ProxyFailure {
  /**
   * The HTTP status that the client gets: 400 if the request cannot be forwarded, 502 if no server answered, 503 if no
   * server is available, or 504 after a timeout.
   */
  readonly status: 400 | 502 | 503 | 504;
  /**
   * The error that caused the failure. It may contain the addresses of your servers, so log it, but do not show it on
   * the error page.
   */
  readonly error: unknown;
}

/** The error page that the proxy sends to the client. */
export interface ErrorPage {
  /** The value of `Content-Type`, such as `text/html; charset=utf-8`. */
  readonly type: string;
  readonly body: string;
}

const MESSAGES: Readonly<Record<ProxyFailure['status'], string>> = {
  400: 'The request is malformed.',
  502: 'The server did not answer. Please try again.',
  503: 'No server is available at the moment. Please try again soon.',
  504: 'The server took too long to answer. Please try again.',
};

/** Maps an error to the status that the client gets. */
export function failureOf(error: unknown): ProxyFailure {
  if (isQuorateError(error, 'malformed')) return { status: 400, error };
  if (!(error instanceof NoAnswerError)) return { status: 503, error };
  return { status: isQuorateError(error.cause, 'timeout') ? 504 : 502, error };
}

/** Validates a custom error page. @throws InvalidOptionError if it cannot be sent */
export function checkPage(page: ErrorPage): ErrorPage {
  const { type, body } = Object(page) as Partial<ErrorPage>;
  if (typeof type === 'string' && /^[\t -~]+$/.test(type) && typeof body === 'string') return page;
  throw new InvalidOptionError('the result of errorPage', page, "like { type: 'text/html', body: '<h1>Sorry</h1>' }");
}

/** The default error page: HTML if the client accepts it, otherwise JSON. It reveals no server addresses. */
export function errorPage({ status }: ProxyFailure, request: IncomingMessage): ErrorPage {
  const title = STATUS_CODES[status]!;
  const text = MESSAGES[status];
  if (!/\btext\/html\b/.test(request.headers.accept ?? ''))
    return { type: 'application/json', body: JSON.stringify({ status, error: title, message: text }) };
  const style = 'font:16px/1.5 system-ui,sans-serif;max-width:32em;margin:20vh auto;padding:0 1em';
  const head = `<meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>${status} ${title}</title>`;
  const body = `<!doctype html><html lang="en">${head}<body style="${style}"><h1>${title}</h1><p>${text}</p></body></html>\n`;
  return { type: 'text/html; charset=utf-8', body };
}
