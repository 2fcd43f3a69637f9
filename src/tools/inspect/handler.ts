import { readBody } from '../../core/body.ts';
import { meaningOf } from '../../core/error-meaning.ts';
import { isQuorateError, QuorateError } from '../../core/errors.ts';
import { decoder } from '../../core/utf8.ts';
import { checkSite, hostOf } from '../../traffic/http/cross-site.ts';
import type { Api } from './api.ts';
import type { EventStreams } from './event-streams.ts';
import type { EventLog } from './events.ts';
import type { InspectSettings } from './options.ts';
import { pageFile } from './page/files.ts';
import { toErrorFields } from './parts.ts';
import type { CheckResult, Probe, Probes } from './probes.ts';

/** The dependencies of the {@link Handler}. */
export interface HandlerDependencies {
  readonly settings: InspectSettings;
  readonly api: Api;
  readonly probes: Probes;
  readonly events: EventLog;
  readonly streams: EventStreams;
}

/** Allows only the page's own scripts and styles, and forbids embedding it in a frame. */
const CONTENT_SECURITY_POLICY =
  "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; " +
  "base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

const commonHeaders = {
  'content-security-policy': CONTENT_SECURITY_POLICY,
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cache-control': 'no-store',
};

const TEXT = 'text/plain; charset=utf-8';
const JSON_TYPE = 'application/json';

/**
 * The HTTP layer of the status page: routes requests to its files, health probes, metrics, events and JSON API. Refuses
 * unknown hosts and cross-site requests.
 */
export class Handler {
  readonly #deps: HandlerDependencies;

  constructor(deps: HandlerDependencies) {
    this.#deps = deps;
  }

  async answer(request: Request): Promise<Response> {
    const { pathname } = new URL(request.url);
    const { path: root } = this.#deps.settings;
    if (pathname === root) return respond(308, TEXT, '', { location: `${root.slice(root.lastIndexOf('/') + 1)}/` });
    if (!pathname.startsWith(`${root}/`)) return respond(404, TEXT, 'not found\n');
    const response = await this.#route(request, pathname.slice(root.length));
    if (request.method !== 'HEAD') return response;
    await response.body?.cancel();
    return new Response(null, response);
  }

  async #route(request: Request, path: string): Promise<Response> {
    const { hosts, servesPage } = this.#deps.settings;
    const host = hostOf(request);
    const isAllowedHost = hosts.allow(host);
    // Orchestrators may probe under any host name. An unknown host gets only pass or fail, with no details.
    if (isProbe(path))
      return this.#probe(path.slice(1) as Probe, isAllowedHost ? request.headers.get('accept') : null, isAllowedHost);
    if (!isAllowedHost) {
      const remedy =
        'add the name to the option hosts of the inspection (--allow-host on the command line), or use the IP address';
      return errorResponse(403, 'wrong-host', `requests for the host ${host} are not answered; ${remedy}`);
    }
    if (path === '/metrics') return this.#metrics(request);
    if (!servesPage) {
      const remedy = 'set the option token of inspect, or token: false if your own login protects this path';
      return errorResponse(404, 'not-found', `without a token, only probes and metrics are served; ${remedy}`);
    }
    const file = pageFile(path);
    if (file !== null) return respond(200, file.type, file.text);
    if (path === '/events') return this.#serveEvents(request);
    return this.#api(request, path);
  }

  async #probe(probe: Probe, accept: string | null, includeReasons: boolean): Promise<Response> {
    const checks = await this.#deps.probes.run(probe);
    const failed = checks.filter(({ problem }) => problem !== null);
    const status = failed.length === 0 ? 200 : 503;
    if (accept !== null && /\bjson\b/.test(accept)) {
      return respond(status, 'application/health+json', JSON.stringify(formatHealth(checks)));
    }
    const lines = includeReasons ? failed.map(({ part, problem }) => `${part}: ${problem}\n`) : ['failed\n'];
    return respond(status, TEXT, failed.length === 0 ? 'ok\n' : lines.join(''));
  }

  #metrics(request: Request): Response {
    const { metrics } = this.#deps.settings;
    if (metrics === null) return errorResponse(404, 'not-found', 'there are no metrics; set the option metrics');
    const { contentType, body } = metrics.render(request.headers.get('accept'));
    return respond(200, contentType, body);
  }

  /** Serves an event stream if the client accepts one, and otherwise the retained events as JSON. */
  async #serveEvents({ headers, signal }: Request): Promise<Response> {
    const { api, events, streams } = this.#deps;
    try {
      await api.authorize(headers.get('authorization'));
    } catch (error) {
      return errorResponse(401, 'unauthorized', toErrorFields(error).message);
    }
    const lastId = Number(headers.get('last-event-id')) || 0;
    if (headers.get('accept')?.includes('text/event-stream') !== true) {
      return respond(200, JSON_TYPE, JSON.stringify(events.after(lastId)));
    }
    if (streams.isFull) return errorResponse(503, 'overloaded', 'too many event streams are open; close some pages');
    return new Response(streams.open(lastId, signal), {
      headers: { ...commonHeaders, 'content-type': 'text/event-stream', 'x-accel-buffering': 'no' },
    });
  }

  async #api(request: Request, path: string): Promise<Response> {
    const { headers, method } = request;
    const authorization = headers.get('authorization');
    try {
      const isRead = method === 'GET' || method === 'HEAD';
      const body = isRead ? '' : await readCommandBody(request);
      const query = new URL(request.url).searchParams;
      const apiRequest = { method: isRead ? 'GET' : method, path, query, authorization, body };
      const { status, body: json } = await this.#deps.api.answer(apiRequest);
      return respond(status, JSON_TYPE, json, status === 401 ? { 'www-authenticate': 'Bearer' } : {});
    } catch (error) {
      const { code, message } = toErrorFields(error);
      const { inspection, http = 400 } = meaningOf(error);
      return errorResponse(isQuorateError(error) ? (inspection ?? http) : 500, code, message);
    }
  }
}

/** The largest body of a request, in bytes: the arguments of a command are a few words. */
export const MAX_BODY_BYTES = 16 * 1024;

/**
 * Reads the body of a state-changing request. Requiring JSON prevents CSRF: a cross-site JSON request needs a CORS
 * preflight, which is never approved.
 *
 * @throws QuorateError
 */
async function readCommandBody(request: Request): Promise<string> {
  checkSite(request);
  const { headers, body } = request;
  if (!/^application\/json\s*(;|$)/i.test(headers.get('content-type') ?? '')) {
    throw new QuorateError('not-json', 'send the arguments as JSON, with Content-Type: application/json');
  }
  return decoder.decode(await readBody(body, MAX_BODY_BYTES, 'send only the arguments of the command'));
}

function isProbe(path: string): boolean {
  return path === '/livez' || path === '/readyz' || path === '/startupz';
}

/** Formats check results according to the IETF draft "Health Check Response Format for HTTP APIs". */
function formatHealth(checks: readonly CheckResult[]): object {
  const statusOf = (isHealthy: boolean): string => (isHealthy ? 'pass' : 'fail');
  const entries = checks.map(({ part, problem }) => {
    return [part, [{ status: statusOf(problem === null), ...(problem !== null && { output: problem }) }]];
  });
  return {
    status: statusOf(checks.every(({ problem }) => problem === null)),
    checks: Object.fromEntries(entries) as object,
  };
}

function respond(status: number, type: string, body: string, headers: Readonly<Record<string, string>> = {}): Response {
  return new Response(body, { status, headers: { ...commonHeaders, 'content-type': type, ...headers } });
}

function errorResponse(status: number, code: string, message: string): Response {
  return respond(status, JSON_TYPE, JSON.stringify({ outcome: 'failed', error: { code, message } }));
}
