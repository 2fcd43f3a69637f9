import { afterEach, describe, expect, it, vi } from 'vitest';
import { emptyContext, encodeContext } from '../../src/clock/index.js';
import type { QuorateError } from '../../src/core/index.js';
import { encodeDelta } from '../../src/merge/delta-codec.js';
import type { MergeMessage, Part } from '../../src/merge/replica/messages.js';
import { IncomingTransfers, PART_BYTES, PAUSE_MS } from '../../src/merge/replica/transfers.js';
import { SessionReplica } from '../../src/session-token/index.js';
import { Group, type Replica } from './group.js';

afterEach(() => vi.restoreAllMocks());

const NO_CHANGES = encodeDelta({ context: emptyContext(), entries: [] });

/** A part with nothing in it, that is not the last. */
function emptyPart(number: number, transfer = 't'): Part {
  return { transfer, number, isLast: false, delta: NO_CHANGES, after: encodeContext(emptyContext()) };
}

describe('incoming transfers', () => {
  /** With room for four empty parts. Returns the peers whose transfers were dropped. */
  function droppedOf(parts: readonly (readonly [string, Part])[]): string[] {
    const incoming = new IncomingTransfers(4 * (NO_CHANGES.length + PART_BYTES));
    return parts.flatMap(([peer, part]) => {
      incoming.add(peer, part);
      return incoming.dropIfFull() ?? [];
    });
  }

  const partsOf = (peer: string, length: number, transfer?: string): (readonly [string, Part])[] =>
    Array.from({ length }, (_, number) => [peer, emptyPart(number, transfer)]);

  it('are kept up to the limit', () => {
    expect(droppedOf(partsOf('a', 4))).toEqual([]);
  });

  it('are dropped beyond it, also when their parts are empty', () => {
    expect(droppedOf(partsOf('a', 5))).toEqual(['a']);
  });

  it('share the limit, and the largest one is dropped', () => {
    expect(droppedOf([...partsOf('a', 3), ...partsOf('b', 4)])).toEqual(['a']);
  });

  it('take no room once they are complete', () => {
    const last = { ...emptyPart(4), isLast: true };
    expect(droppedOf([...partsOf('a', 4), ['a', last], ...partsOf('b', 4)])).toEqual([]);
  });

  it('take no room once their peer has begun another one', () => {
    expect(droppedOf([...partsOf('a', 4), ...partsOf('a', 4, 'next')])).toEqual([]);
  });

  it('are not taken from a peer whose transfer was just dropped', () => {
    expect(droppedOf([...partsOf('a', 5), ...partsOf('a', 5, 'next')])).toEqual(['a']);
  });
});

describe('a replica whose peer never sends a last part', () => {
  const ids = ['a', 'b', 'faulty'];

  async function start(): Promise<{ group: Group; a: Replica; problems: QuorateError[]; begun: number[] }> {
    const group = new Group();
    const a = await group.open('a', ids, { maxIncomingBytes: 10_000 });
    await group.open('b', ids);
    const problems: QuorateError[] = [];
    a.on('problem', (error) => problems.push(error));
    const begun: number[] = [];
    const channel = group.network.transport('faulty').channel('merge');
    const after = encodeContext({ vector: { 'faulty~00000000': 1 }, beyond: {} });
    channel.listen({
      message(from, value) {
        const message = value as MergeMessage;
        if (from !== 'a') return;
        if (message.type === 'compare') channel.send('a', { type: 'delta', delta: NO_CHANGES, rest: null, after });
        if (message.type !== 'fetch') return;
        if (message.next === undefined) begun.push(group.clock.now());
        channel.send('a', { type: 'part', ...emptyPart(message.next?.number ?? 0) });
      },
    });
    await group.until(() => problems.length > 0);
    return { group, a, problems, begun };
  }

  it('tells the program the option, its value and the remedy', async () => {
    const { problems } = await start();
    expect(problems.map(({ code }) => code)).toEqual(['too-large']);
    expect(problems[0]!.message).toMatch(/"faulty".*maxIncomingBytes is 10000.*raise maxIncomingBytes/);
  });

  it('prints a warning when nobody listens', async () => {
    const { group, a } = await start();
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    a.removeAllListeners('problem');
    await group.until(() => warn.mock.calls.length > 0);
    expect(warn.mock.calls[0]![0]).toContain('maxIncomingBytes');
  });

  it('asks that peer again only after a pause', async () => {
    const { group, begun } = await start();
    await group.until(() => begun.length === 2);
    expect(begun[1]! - begun[0]!).toBeGreaterThanOrEqual(PAUSE_MS);
  });

  it('catches up from the others meanwhile', async () => {
    const { group, a } = await start();
    const b = group.replicas.get('b')!;
    group.lossRate = 1;
    b.data.tags.add('lost');
    await b.flush();
    group.lossRate = 0;
    b.data.tags.add('next');
    await group.clock.run(10);
    expect(Array.from(a.data.tags)).toEqual(['lost', 'next']);
  });
});

describe('a replica that lacks more than maxIncomingBytes', () => {
  async function start(): Promise<{ group: Group; b: Replica; token: string }> {
    const group = new Group();
    group.maxMessageBytes = 12_288;
    const a = await group.open('a', ['a', 'b']);
    const { token } = await new SessionReplica(a).run('', () => {
      for (let i = 0; i < 100; i++) a.data.tags.add(String(i).padEnd(1000, '.'));
    });
    await group.clock.run(10);
    const b = await group.open('b', ['a', 'b'], { maxIncomingBytes: 50_000 });
    await group.settled(new Promise((resolve) => b.on('problem', resolve)));
    return { group, b, token };
  }

  it('shows nothing of the dropped transfer', async () => {
    const { group, b } = await start();
    await group.clock.run(2 * PAUSE_MS);
    expect(b.data.tags.size).toBe(0);
  });

  it('does not answer a session that has seen those values', async () => {
    const { group, b, token } = await start();
    const sessions = new SessionReplica({ positions: b.positions, onChange: b.onChange, clock: group.clock });
    const read = vi.fn();
    await group.rejection(sessions.run(token, read));
    expect(read).not.toHaveBeenCalled();
  });

  it('catches up when it is opened with a higher limit', async () => {
    const { group } = await start();
    await group.close('b');
    const b = await group.open('b', ['a', 'b'], { maxIncomingBytes: 200_000 });
    await group.clock.run(1000);
    expect(b.data.tags.size).toBe(100);
  });
});

it.each([0, 1.5, NaN, '1 GiB'])('maxIncomingBytes cannot be %s', async (value) => {
  const opened = new Group().open('a', ['a'], { maxIncomingBytes: value as number });
  await expect(opened).rejects.toMatchObject({ code: 'invalid-option', option: 'maxIncomingBytes' });
});
