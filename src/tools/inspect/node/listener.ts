import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { fetchListener } from '../../../traffic/http/node/fetch-listener.ts';
import type { Inspection } from '../inspect.ts';

/** A request with the fields that Express and similar frameworks add. */
interface MountedRequest extends IncomingMessage {
  /** The URL before the framework removed the mount path. */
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
    // The page loads its files by relative URLs, so its path must end with a slash.
    if (incoming.url?.split('?')[0] === '/' && mount !== '' && !mount.endsWith('/')) {
      outgoing.writeHead(308, { location: `${mount.slice(mount.lastIndexOf('/') + 1)}/` }).end();
    } else {
      listener(incoming, outgoing);
    }
  };
}
