import { type RequestListener } from 'node:http';

export const respondWith =
  (name: string): RequestListener =>
  (_, response) =>
    response.end(name);

/** Returns a promise and its resolve function. */
export function createLatch(): [Promise<void>, () => void] {
  let resolve = (): void => {};
  const promise = new Promise<void>((done) => (resolve = done));
  return [promise, resolve];
}

export const upgrade = 'GET /chat HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: chat\r\n\r\n';
