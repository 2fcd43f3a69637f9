import { balancedFetch } from 'quorate/http';
import { fetch, Response } from 'undici';
import { answer } from '../child.ts';
import { keep } from '../harness.ts';

/** The measurement to run. */
export interface Question {
  readonly by: 'quorate' | 'undici' | 'floor';
  readonly url: string;
  readonly requests: number;
}

const CONCURRENT = 16;

const balanced = new Map<string, (path: string) => Promise<{ text(): Promise<string> }>>();

/** A `Response` prototype that observes when the body has been read. */
const observedResponse = Object.create(Response.prototype) as { text(this: Response): Promise<string> };
observedResponse.text = function () {
  const text = Response.prototype.text.call(this);
  text.then(keep, keep);
  return text;
};

/**
 * The minimum work for any balancer around `fetch`: allow cancellation, read the clock, and detect the end of the
 * response.
 */
function watchedFetch(url: string): Promise<Response> {
  keep(performance.now());
  return new Promise((resolve, reject) => {
    fetch(url).then((response) => {
      keep(performance.now());
      if (response.status < 500 && response.body !== null) Object.setPrototypeOf(response, observedResponse);
      resolve(response);
    }, reject);
  });
}

/** Returns CPU nanoseconds per request. */
async function measure({ by, url, requests }: Question): Promise<number> {
  if (!balanced.has(url)) balanced.set(url, balancedFetch({ servers: [url], fetch: fetch as never }).fetch);
  const ours = balanced.get(url)!;
  const plain = by === 'floor' ? watchedFetch : fetch;
  const send = by === 'quorate' ? () => ours('/users/1') : () => plain(`${url}/users/1`);
  let left = requests;
  const client = async (): Promise<void> => {
    while (left-- > 0) await (await send()).text();
  };
  const before = process.cpuUsage();
  await Promise.all(Array.from({ length: CONCURRENT }, client));
  const { user, system } = process.cpuUsage(before);
  return (1000 * (user + system)) / requests;
}

answer(measure);
