import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { fetchListener } from '../../../traffic/http/node/fetch-listener.js';
import type { Inspection } from '../inspect.js';

/** What Express and others like it add to a request. */
interface MountedRequest extends IncomingMessage {
  /** The path before they cut off where the listener is mounted. */
  readonly originalUrl?: string;
}

/**
 * Adapts the status page's handler to `node:http`: `createServer(inspectionListener(inspection))`. It also works in
 * Express, at any path and after `express.json()`: `app.use('/cluster', inspectionListener(inspection))`.
 */
export function inspectionListener(inspection: Inspection): RequestListener {
  const listener = fetchListener(inspection);
  return (incoming: MountedRequest, outgoing: ServerResponse) => {
    const [mount = ''] = incoming.originalUrl?.split('?') ?? [];
    // The page names its files relative to itself, so its path must end with a slash.
    if (incoming.url?.split('?')[0] === '/' && mount !== '' && !mount.endsWith('/')) {
      outgoing.writeHead(308, { location: `${mount.slice(mount.lastIndexOf('/') + 1)}/` }).end();
    } else {
      listener(incoming, outgoing);
    }
  };
}
