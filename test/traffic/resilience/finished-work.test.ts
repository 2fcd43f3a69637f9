import { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { TimeLimit } from 'quorate/resilience';

it.each([
  ['a row', { id: 7 }, false],
  ['a socket', new Socket(), false],
  ['a stream', new ReadableStream(), true],
  ['an object with a body', { body: Readable.from([]) }, true],
  ['a list of responses', [new Response('')], true],
])(
  'after the task returns, TimeLimit forwards an abort only if the result is a stream: %s',
  async (_, result, aborts) => {
    const caller = new AbortController();
    let own: AbortSignal | undefined;
    await new TimeLimit({ timeoutMs: 60_000 }).run((signal) => ((own = signal), result), { signal: caller.signal });
    caller.abort();
    expect(own!.aborted).toBe(aborts);
  },
);
