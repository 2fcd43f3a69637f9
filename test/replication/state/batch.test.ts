import { describe, expect, it } from 'vitest';
import type { CommittedCommand } from '../../../src/entries/host.ts';
import type { SessionAnswer } from '../../../src/entries/host/sessions.ts';
import { defineState, orderedMap } from '../../../src/entries/state.ts';
import { splitBatch, encodeBatch, stampedBatch } from '../../../src/replication/state/batch.ts';
import type { CallResult } from '../../../src/replication/state/call-result.ts';
import { BATCHES } from '../../../src/replication/state/programs.ts';
import { withTimestamp } from '../../../src/replication/state/calls/stamp.ts';
import { StateLog } from './state-log.ts';

const state = defineState(
  { notes: orderedMap<number, readonly [text: string, time: number]>() },
  {
    note({ notes, context }, text: string) {
      if (text === '') throw new Error('empty');
      notes.set(context.index, [text, context.time]);
      return text;
    },
  },
  { all: ({ notes }) => [...notes] },
);

/** Returns a log whose members have all announced support for batches. */
function logSupportingBatches(): StateLog {
  const log = new StateLog(state);
  log.announce('a', ['note', BATCHES]);
  return log;
}

function logWithBatches(): StateLog {
  const log = logSupportingBatches();
  log.call(BATCHES);
  return log;
}

/** Encodes calls as a single log entry. */
function batchOf(log: StateLog, ...texts: readonly string[]): CommittedCommand {
  const commands = texts.map((text) => {
    log.wallMs++;
    return log.callOf('note', text);
  });
  log.index += 1 - commands.length;
  return { index: log.index, data: encodeBatch(commands.map(({ data }) => data)) };
}

/** Returns the text of each note. */
function textsOf(log: StateLog): string[] {
  return (log.query('all') as [number, [string, number]][]).map(([, [text]]) => text);
}

describe('a batch of commands', () => {
  it("is applied in order, and returns each command's result or error", () => {
    const log = logWithBatches();
    const answers = log.machine.apply([batchOf(log, 'x', '', 'y')]) as unknown as SessionAnswer<CallResult>[][];
    expect(answers).toEqual([
      [
        { type: 'result', result: { value: 'x' } },
        { type: 'result', result: { error: { code: 'rejected', message: 'empty' } } },
        { type: 'result', result: { value: 'y' } },
      ],
    ]);
    expect(textsOf(log)).toEqual(['x', 'y']);
  });

  it('keeps its results separate from the results of adjacent log entries', () => {
    const log = logWithBatches();
    const entries = [batchOf(log, 'a', 'b'), log.callOf('note', 'c'), batchOf(log, 'd', 'e')];
    const answer = (value: string): unknown => ({ type: 'result', result: { value } });
    expect(log.machine.apply(entries)).toEqual([['a', 'b'].map(answer), answer('c'), ['d', 'e'].map(answer)]);
  });

  it('gives each command an increasing index and its own time', () => {
    const log = logWithBatches();
    const [first, second] = [batchOf(log, 'a', 'b', 'c'), batchOf(log, 'd', 'e')];
    void log.machine.apply([first, second, log.callOf('note', 'f')]);
    const notes = log.query('all') as [number, [string, number]][];
    expect(notes.map(([number]) => number - first.index)).toEqual([0, 1, 2, 3, 4, 5]);
    expect(notes.map(([, [, time]]) => time - notes[0]![1][1])).toEqual([0, 1, 2, 3, 4, 4]);
    expect(textsOf(log)).toEqual(['a', 'b', 'c', 'd', 'e', 'f']);
  });

  it('produces the same state after a snapshot restore at any log position', async () => {
    const log = logSupportingBatches();
    const entries = [log.callOf(BATCHES), batchOf(log, 'a', 'b'), log.callOf('note', 'c'), batchOf(log, 'd', 'e')];
    void log.machine.apply(entries);
    for (let cut = 0; cut <= entries.length; cut++) {
      const before = logSupportingBatches();
      void before.machine.apply(entries.slice(0, cut));
      const after = await before.restored();
      void after.machine.apply(entries.slice(cut));
      expect(after.query('all')).toEqual(log.query('all'));
    }
  });

  it('is refused as malformed before batching is enabled in the log', () => {
    const log = logSupportingBatches();
    const [early, begin, late] = [batchOf(log, 'early'), log.callOf(BATCHES), batchOf(log, 'late')];
    const [answer] = log.machine.apply([early, begin, late]) as SessionAnswer[];
    expect(answer).toEqual({ type: 'refused', code: 'malformed' });
    expect(textsOf(log)).toEqual(['late']);
  });

  it('is rejected by `checkCommand` if it contains an unknown command', () => {
    const log = logWithBatches();
    const unknown = log.callOf('unknown');
    const refusal = expect.objectContaining({ code: 'unknown-function' });
    expect(() => log.machine.checkCommand(encodeBatch([log.callOf('note', 'x').data, unknown.data]))).toThrow(refusal);
  });

  it.each<[string, number[]]>([
    ['it is truncated', [2, 0, 0, 0, 9, 1]],
    ['it contains a nested batch', [2, 0, 0, 0, 5, 2, 0, 0, 0, 0]],
  ])('changes nothing when %s', (_, bytes) => {
    const log = logWithBatches();
    void log.machine.apply([{ index: ++log.index, data: Uint8Array.from(bytes) }]);
    expect(textsOf(log)).toEqual([]);
  });

  it('decodes into its original commands', () => {
    const commands = [Uint8Array.of(1, 2), new Uint8Array(0), Uint8Array.of(3)];
    expect(splitBatch(encodeBatch(commands))).toEqual(commands);
  });
});

describe('enabling batches in a log', () => {
  it('becomes possible only once all members have announced support', () => {
    const log = logSupportingBatches();
    expect(log.machine.programs.areReadyForBatches(['a', 'b'])).toBe(false);
    log.announce('b', ['note', BATCHES]);
    expect(log.machine.programs.areReadyForBatches(['a', 'b'])).toBe(true);
    log.call(BATCHES);
    expect(log.machine.programs.areReadyForBatches(['a', 'b'])).toBe(false);
  });

  it('is not automatic if any member has ever run a release without batch support', async () => {
    const log = logSupportingBatches();
    log.announce('b', ['note']);
    log.announce('b', ['note', BATCHES]);
    expect(log.machine.programs.areReadyForBatches(['a', 'b'])).toBe(false);
    expect((await log.restored()).machine.programs.areReadyForBatches(['a', 'b'])).toBe(false);
  });

  it('is rejected while a member lacks support for batches', () => {
    const log = logSupportingBatches();
    log.announce('b', ['note']);
    expect(() => log.call(BATCHES)).toThrow(expect.objectContaining({ code: 'command-unavailable' }));
    expect(log.machine.programs.batches).toBeUndefined();
  });
});

describe('stampedBatch', () => {
  const time = 1_798_000_000_123;

  it.each([[[]], [[0]], [[1, 248, 249, 70_000, 3]]])(
    'prefixes each command with a timestamp, for lengths %j',
    (lengths) => {
      const commands = lengths.map((length, i) => new Uint8Array(length).fill(i + 1));
      const expected = encodeBatch(commands.map((command) => withTimestamp(command, time)));
      expect(Buffer.compare(stampedBatch(encodeBatch(commands), time), expected)).toBe(0);
    },
  );
});
