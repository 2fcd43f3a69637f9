import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { sessionLimits, withSessions } from '../../../src/entries/host/sessions.ts';
import { encodeSessionCommand, type SessionCommand } from '../../../src/host/sessions/session-command.ts';
import { budget } from '../../support/budget.ts';
import { bytes, collect, splitChunks, Ledger, Log, refused, result } from './ledger.ts';

/** Returns a log whose sessions have cached every kind of result. */
async function populatedLog(): Promise<Log> {
  const log = new Log();
  await log.append(sessionLimits({ maxSessions: 5, maxResultBytes: 300, sessionTimeoutMs: 5000, maxOutstanding: 9 }));
  const [a, b] = [await log.open('a'), await log.open('10.0.0.7:4100:1700000000000000:4242/1')];
  const answers: unknown[] = ['text', undefined, Uint8Array.of(1, 2), 'x'.repeat(400), { deep: [1, null] }];
  log.ledger.answer = () => answers.shift();
  for (let sequence = 3; sequence <= 7; sequence++) await log.append(log.command(a, sequence, `line ${sequence}`, 3));
  await log.append(log.keepAlive(b));
  return log;
}

/** Returns a log restored from a snapshot. */
async function restored(from: Log, snapshot: Uint8Array, chunkBytes = 1000): Promise<Log> {
  const log = new Log();
  await log.machine.restore(splitChunks(snapshot, chunkBytes));
  log.index = from.index;
  return log;
}

describe('a session snapshot', () => {
  it.each([1, 2, 3, 10, 1000])('restores the full state from chunks of %d bytes', async (pieces) => {
    const log = await populatedLog();
    const snapshot = await log.snapshot();
    const again = await restored(log, snapshot, pieces);
    expect(await again.snapshot()).toEqual(snapshot);
    expect(again.machine.status()).toEqual(log.machine.status());
    expect(again.ledger.lines).toEqual(log.ledger.lines);
  });

  it('restores cached results', async () => {
    const log = await populatedLog();
    const again = await restored(log, await log.snapshot());
    const answers = await again.append(...[3, 4, 5, 6, 7].map((sequence) => again.command(2, sequence, 'again', 3)));
    expect(answers).toEqual([
      result('text'),
      result(undefined),
      result(Uint8Array.of(1, 2)),
      refused('result-not-kept'),
      result({ deep: [1, null] }),
    ]);
    expect(again.ledger.batches).toEqual([]);
  });

  it.each([7, -1.5, 2 ** 60, -0, true, null])(
    'encodes the result %s exactly as the MessagePack codec does',
    async (value) => {
      const ledger = Object.assign(new Ledger(), { answer: () => value });
      const machines = [withSessions(ledger), withSessions(ledger, { resultCodec: messagePackCodec() })];
      const commands: SessionCommand[] = [{ type: 'open', stampMs: 5, id: 'a' }, new Log().command(1, 1)];
      const log = commands.map((command, i) => ({ index: i + 1, data: encodeSessionCommand(command) }));
      for (const machine of machines) await machine.apply(log);
      ledger.lines = [];
      const [kept, encoded] = await Promise.all(machines.map((machine) => collect(machine.snapshot())));
      expect(kept).toEqual(encoded);
    },
  );

  it('keeps the order in which sessions were used', async () => {
    const log = new Log();
    const [a, b] = [await log.open('a'), await log.open('b')];
    await log.append(log.keepAlive(a));
    const again = await restored(log, await log.snapshot());
    await again.append(sessionLimits({ maxSessions: 2 }));
    await again.open('c');
    expect(await again.appendOne(again.keepAlive(b))).toEqual(refused('session-expired'));
    expect(await again.appendOne(again.keepAlive(a))).toEqual({ type: 'done' });
  });

  it.each<[string, (log: Log) => (SessionCommand | Uint8Array)[]]>([
    ['add and evict results', (log) => [log.command(2, 8, 'later', 4)]],
    ['acknowledge all results', (log) => [log.keepAlive(2, 8)]],
    ['close sessions and open others', (log) => [log.close(3), { type: 'open', stampMs: log.nowMs + 100, id: 'c' }]],
    ['lower the limits', () => [sessionLimits({ maxSessions: 1 })]],
  ])('is unaffected by commands that %s while the snapshot is being read', async (_, later) => {
    const log = await populatedLog();
    const expected = await log.snapshot();
    const taking = log.machine.snapshot();
    await log.append(...later(log));
    expect(await collect(taking)).toEqual(expected);
    expect(await log.snapshot()).not.toEqual(expected);
  });

  it('replaces all existing sessions on restore', async () => {
    const log = await populatedLog();
    const snapshot = await log.snapshot();
    await log.open('c');
    await log.machine.restore(splitChunks(snapshot, 10));
    expect(await log.snapshot()).toEqual(snapshot);
  });

  it('passes no chunks to the wrapped state machine if its snapshot was empty', async () => {
    const pieces: Uint8Array[] = [];
    const machine = withSessions({
      apply: () => [],
      snapshot: () => [],
      async restore(chunks) {
        for await (const chunk of chunks) pieces.push(chunk);
      },
    });
    await machine.restore(splitChunks(await collect(machine.snapshot()), 5));
    expect(pieces).toEqual([]);
  });
});

describe('restoring an invalid session snapshot', () => {
  it('rejects a snapshot taken without `withSessions`', async () => {
    const machine = withSessions(new Ledger());
    await expect(machine.restore(splitChunks(bytes('["a","b"]'), 10))).rejects.toMatchObject({ code: 'malformed' });
  });

  it('rejects an unknown format version', async () => {
    const log = await populatedLog();
    const snapshot = await log.snapshot();
    snapshot[4]!++;
    await expect(restored(log, snapshot)).rejects.toThrow('its version is 3');
  });

  it('rejects a session table truncated at any byte', async () => {
    const log = await populatedLog();
    const [snapshot, own] = [await log.snapshot(), await collect(log.ledger.snapshot())];
    for (let length = 0; length < snapshot.length - own.length; length++) {
      await expect(restored(log, snapshot.subarray(0, length)), `${length} bytes`).rejects.toMatchObject({
        code: 'malformed',
      });
    }
  });

  it.each<[string, number[]]>([
    ['sessions', []],
    ['id bytes', [1, 1, 1, 1, 0]],
    ['results', [1, 1, 1, 1]],
    ['result bytes', [1, 1, 1, 1, 1, 1, 0x61, 0]],
  ])('rejects a snapshot that claims too many %s without reading further', async (_, before) => {
    const head = [0x51, 0x53, 0x45, 0x53, 1, 0, 0xe8, 7, 1, 1, 0x80, 0x80, 0x80, 8];
    const huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];
    let read = 0;
    async function* endless(): AsyncGenerator<Uint8Array> {
      yield Uint8Array.of(...head, ...before, ...huge);
      while (read++ < 40) yield new Uint8Array(1 << 20);
    }
    await expect(withSessions(new Ledger()).restore(endless())).rejects.toMatchObject({ code: 'malformed' });
    expect(read).toBeLessThanOrEqual(1);
  });

  it('yields either a `malformed` error or a usable state after random corruption', async () => {
    const log = await populatedLog();
    const [snapshot, own] = [await log.snapshot(), await collect(log.ledger.snapshot())];
    const at = fc.nat(snapshot.length - own.length - 1);
    await fc.assert(
      fc.property(fc.array(fc.tuple(at, fc.nat(255)), { maxLength: 4 }), async (changes) => {
        const changed = snapshot.slice();
        for (const [offset, byte] of changes) changed[offset] = byte;
        const machine = withSessions({
          apply: (commands) => commands,
          snapshot: () => [],
          restore: async (chunks) => void (await collect(chunks)),
        });
        const error = await Promise.resolve(machine.restore(splitChunks(changed, 50))).catch(
          (reason: unknown) => reason,
        );
        if (error !== undefined) expect(error).toMatchObject({ code: 'malformed' });
        else await machine.apply([{ index: 1, data: sessionLimits({ maxSessions: 1 }) }]);
      }),
      { numRuns: budget(50, 500) },
    );
  });
});
