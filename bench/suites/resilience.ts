import { Child } from '../child.ts';
import type { Case, Suite } from '../harness.ts';
import { peer } from '../peers.ts';
import type { Question } from '../resilience/subject.ts';

/*
 * Measures the CPU time that policies add to a successful empty call:
 *
 * - A limiter and a breaker without promises, as on a hot path.
 * - A breaker around an async call. The baselines are the call alone, and the call plus a completion handler and a
 *   clock read.
 * - A limiter with 8,192 keys. The peer has only an async API.
 *
 * Also measures a limiter's memory per key with a million keys, excluding the key strings.
 */
const program = new URL('../resilience/subject.ts', import.meta.url);

/** Each entry has the case name, the subject in `resilience/subject.ts`, and the peer package if any. */
const SUBJECTS: readonly (readonly [name: string, subject: string, peer?: string])[] = [
  ['limiter and breaker, without promises', 'passes'],
  ['breaker, without promises', 'breaker passes'],
  ['an asynchronous call alone', 'call'],
  ['the same call, and the time at its end', 'handled call'],
  ['a call within a breaker', 'breaker'],
  ['a call within a breaker', 'cockatiel', 'cockatiel'],
  ['a call within a breaker', 'opossum', 'opossum'],
  ['limiter', 'limiter'],
  ['limiter', 'rate-limiter-flexible', 'rate-limiter-flexible'],
  ['limiter, a key of a million', 'bytes limiter'],
  ['limiter, a key of a million', 'bytes rate-limiter-flexible', 'rate-limiter-flexible'],
];

const suite: Suite = () =>
  SUBJECTS.map(([name, subject, peerName]): Case => {
    const child = new Child<Question, number>(program);
    return {
      name,
      unit: subject.startsWith('bytes ') ? 'bytes' : 'ns/op',
      ...(peerName === undefined ? {} : { peer: peer(peerName) }),
      async measure(seconds) {
        try {
          return await child.ask({ subject, seconds });
        } finally {
          if (subject.startsWith('bytes ')) child.close(); // start the next round in a fresh process
        }
      },
      restart: () => child.close(),
      close: () => child.close(),
    };
  });

export default suite;
