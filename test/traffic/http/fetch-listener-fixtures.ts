import { fetchListener, type FetchHandler } from '../../../src/entries/http/node.js';
import { serveListener } from './serve-listener.js';

export const serve = (handler: FetchHandler, onError = (_: unknown): void => {}): Promise<string> =>
  serveListener(fetchListener(handler, { onError }));
