import { fetchListener, type FetchHandler } from '../../../src/entries/http/node.ts';
import { serveListener } from './serve-listener.ts';

export const serve = (handler: FetchHandler, onError = (_: unknown): void => {}): Promise<string> =>
  serveListener(fetchListener(handler, { onError }));
