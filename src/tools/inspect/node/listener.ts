import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { isBytes } from '../../../base/core/bytes.js';
import { fetchListener } from '../../../traffic/http/node/fetch-listener.js';
import type { Inspection } from '../inspect.js';

/** What Express and others like it add to a request. */
interface FrameworkRequest extends IncomingMessage {
  /** The path before they cut off where the listener is mounted. */
  readonly originalUrl?: string;
  /** What they have read of the body. */
  readonly body?: unknown;
}

/**
 * An inspection as a listener of `node:http`: `createServer(inspectionListener(inspection))`. Or of Express, at any path, also behind
 * `express.json()`: `app.use('/cluster', inspectionListener(inspection))`.
 */
export function inspectionListener(inspection: Inspection): RequestListener {
  const listener = fetchListener(inspection);
  return (incoming: FrameworkRequest, outgoing: ServerResponse) => {
    const { originalUrl, body, method = 'GET' } = incoming;
    const [mount = ''] = originalUrl?.split('?') ?? [];
    if (incoming.url === '/' && mount !== '' && !mount.endsWith('/')) {
      outgoing.writeHead(308, { location: `${mount.slice(mount.lastIndexOf('/') + 1)}/` }).end();
    } else if (body === undefined || method === 'GET' || method === 'HEAD') {
      listener(incoming, outgoing);
    } else {
      const answer = ({ url, headers, signal }: Request): Promise<Response> =>
        inspection(new Request(url, { method, headers, signal, body: textOf(body) }));
      fetchListener(answer)(withoutBody(incoming), outgoing);
    }
  };
}

/** The head of a request alone: a stream that was read cannot be read again. */
function withoutBody(incoming: IncomingMessage): IncomingMessage {
  return Object.create(incoming, { method: { value: 'GET' } }) as IncomingMessage;
}

/** What was read may be a text, bytes, or parsed already. */
function textOf(body: unknown): string {
  if (typeof body === 'string') return body;
  return isBytes(body) ? new TextDecoder().decode(body) : JSON.stringify(body);
}
