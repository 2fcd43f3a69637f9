import type { ServerHttp2Stream } from 'node:http2';
import { PassThrough } from 'node:stream';
import { describe, expect, it, vi } from 'vitest';
import { messagePackCodec } from 'quorate/codec';
import { implement, rpcServer } from 'quorate/rpc';
import { VirtualClock } from 'quorate/testing';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import { MessageMemory } from '../../../../src/traffic/rpc/memory.ts';
import { GrpcCall } from '../../../../src/traffic/rpc/grpc/incoming-call.ts';
import { handlers, math } from '../math-service.ts';

/** Creates a call whose message has arrived, but whose request stream has not yet ended. */
function setUp() {
  const clock = new VirtualClock();
  const seen = { timeLeftMs: -1 };
  const echo: typeof handlers.echo = (_, { timeLeftMs }) => (seen.timeLeftMs = timeLeftMs);
  const server = rpcServer({ services: [implement(math, { ...handlers, echo })], clock });
  const stream = Object.assign(new PassThrough(), { respond: vi.fn(), close: vi.fn(), end: vi.fn() });
  const fields = { ':path': '/math/echo', 'content-type': 'application/grpc+msgpack' };
  const call = new GrpcCall(stream as unknown as ServerHttp2Stream, fields, 'ann', server, {
    maxMessageBytes: 9,
    compresses: true,
    memory: new MessageMemory(clock),
    report() {},
  });
  stream.emit('data', envelope(0, messagePackCodec().encode(1)));
  const answer = (afterMs = 0): Promise<void> => {
    call.deadline = 70;
    const answered = call.answer();
    clock.advance(afterMs);
    stream.emit('end');
    return answered;
  };
  return { seen, stream, call, answer };
}

describe('an incoming call', () => {
  it.each([
    [30, 40],
    [70, -1],
  ])('counts %i ms of waiting for its input against its deadline', async (ms, timeLeftMs) => {
    const { seen, answer } = setUp();
    await answer(ms);
    expect(seen.timeLeftMs).toBe(timeLeftMs);
  });

  it('is not compressed for a client that did not ask for it', async () => {
    const { stream, answer } = setUp();
    await answer();
    expect(stream.respond.mock.calls[0]![0]).not.toHaveProperty('grpc-encoding');
  });

  it('has an aborted signal even if the signal is first read after the client disconnected', () => {
    const { stream, call } = setUp();
    stream.emit('aborted');
    expect(call.signal.aborted).toBe(true);
  });
});

it.each(['closed', 'destroyed'])('neither an answer nor an error is written to a stream that is %s', async (state) => {
  for (const afterMs of [0, 70]) {
    const { stream, answer } = setUp();
    Object.defineProperty(stream, state, { value: true });
    await answer(afterMs);
    expect([stream.respond.mock.calls, stream.end.mock.calls]).toEqual([[], []]);
  }
});

it('a call that was answered is not aborted at its deadline', async () => {
  const { call, answer } = setUp();
  await answer();
  call.expire();
  expect(call.signal.aborted).toBe(false);
});

it('the handler does not run if the client aborts just as its input ends', async () => {
  const { seen, stream, answer } = setUp();
  const answered = answer();
  await Promise.resolve();
  stream.emit('aborted');
  await answered;
  expect(seen.timeLeftMs).toBe(-1);
});
