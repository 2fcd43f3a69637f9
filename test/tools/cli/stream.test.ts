import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { memoryStreams, type Stream, type StreamRecord } from '../../../src/entries/stream.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { runCommand } from '../../../src/tools/cli/run.ts';
import { parseStreamCommand, type TailAction } from '../../../src/tools/cli/stream/arguments.ts';
import { tail } from '../../../src/tools/cli/stream/tail.ts';

async function quorate(call: string): Promise<[code: number, text: string]> {
  let text = '';
  const print = (more: string): void => void (text += more);
  return [await runCommand(call.split(' '), { out: print, error: print }), text];
}

const actionOf = (call: string): unknown => parseStreamCommand(call.split(' '), { QUORATE_STORE: 'redis://x' })!.action;

it.each([
  ['stream head', 'stream needs one of list, tail, groups, seek, pause, resume, dead, trim, found head'],
  ['stream seek a b', 'stream seek takes STREAM, GROUP and PLACE, found a b'],
  ['stream seek a b 5', 'PLACE is "5"; it must be start, end, a time such as'],
  ['stream seek a b 2030-01-31T25:00Z', 'PLACE is "2030-01-31T25:00Z"'],
  ['stream seek a b 2030-02-30', 'PLACE is "2030-02-30"'],
  ['stream seek a b 2030-01-31T12:00', 'PLACE is "2030-01-31T12:00"'],
  ['stream tail a --last 1001', '--last must be a number from 0 to 1000'],
  ['stream tail a --partition 0.5', '--partition must be a whole number'],
  ['stream tail a --last 1 --from end', 'give one'],
  ['stream list --follow', '--follow is not an option of stream list'],
  ['stream dead a b --drop --limit 1', 'leave out --limit'],
  ['stream list --store etcd://x', 'must be redis://HOST or nats://HOST'],
  ['cluster start --max-keys 1 --member a=x:1', '--max-keys needs --group streams'],
  ['cluster start --group streams --max-bytes 1 --member a=x:1', 'give each stream its maxBytes'],
])('quorate %s is a usage error', async (call, message) => {
  expect(await quorate(call)).toEqual([2, expect.stringContaining(message)]);
});

it('`quorate stream` prints help, and parses timestamps and stream positions', async () => {
  expect(await quorate('stream --help')).toEqual([0, expect.stringContaining('quorate stream seek')]);
  expect(actionOf('seek a b 2030-01-31T12:00+01:00')).toMatchObject({ to: new Date('2030-01-31T11:00Z') });
  expect(actionOf('tail a --from x-1:0.5,1.7 -f')).toMatchObject({ from: 'x-1:0.5,1.7', follow: true });
});

describe('tail', () => {
  /** Creates a stream with a record per key, 1 ms apart. Each record's data is its index. */
  async function streamWithKeys(keys: string): Promise<Stream> {
    const clock = new VirtualClock();
    const streams = memoryStreams({ clock });
    onTestFinished(() => streams.close());
    const stream = streams.stream('orders', { partitions: 3, versioned: true });
    for (const [data, key] of [...keys].entries()) await Promise.all([stream.append({ key, data }), clock.run(1)]);
    return stream;
  }

  async function read(stream: Stream, call: string): Promise<StreamRecord[]> {
    const records = [];
    for await (const batch of tail(stream, actionOf(`tail a ${call}`) as TailAction, undefined)) records.push(...batch);
    return records;
  }

  const dataOf = (records: readonly StreamRecord[]): unknown[] => records.map(({ data }) => data);

  it('returns the latest records of all partitions in time order, with resumable positions', async () => {
    const stream = await streamWithKeys('abcdefghijkl');
    const last = await read(stream, '--last 5');
    expect(dataOf(last)).toEqual([7, 8, 9, 10, 11]);
    expect(new Set(dataOf(await read(stream, `--from ${last[1]!.position}`)))).toEqual(new Set([9, 10, 11]));
    expect([await read(stream, '--last 0'), (await read(stream, '--last 1000')).length]).toEqual([[], 12]);
  });

  it.each([0, 1, 2])('reads only --partition %i', async (partition) => {
    const stream = await streamWithKeys('abcdefghijkl');
    const own = dataOf((await read(stream, '--from start')).filter((record) => record.partition === partition));
    expect(dataOf(await read(stream, `--from start --partition ${partition}`))).toEqual(own);
    expect(dataOf(await read(stream, `--last 2 --partition ${partition}`))).toEqual(own.slice(-2));
  });

  it('refuses a partition that the stream does not have', async () => {
    await expect(read(await streamWithKeys('a'), '--partition 3')).rejects.toThrow('--partition is 3');
  });

  it('does not duplicate a record appended while the latest records are being read', async () => {
    const stream = await streamWithKeys('aaa');
    const earlier = await stream.status();
    await stream.append({ key: 'a', data: 3 });
    vi.spyOn(stream, 'status').mockResolvedValueOnce(earlier);
    const batches = tail(stream, actionOf('tail a -n 2 -f') as TailAction, undefined);
    expect((await batches.next()).value).toMatchObject([{ data: 1 }, { data: 2 }]);
    expect((await batches.next()).value).toMatchObject([{ data: 3 }]);
    await batches.return();
  });

  it('finds earlier records across a gap in the offsets', async () => {
    const stream = await streamWithKeys(`abcdefghijkl${'z'.repeat(20)}`);
    await stream.erase('z');
    expect(dataOf(await read(stream, '--last 12'))).toEqual([...Array(12).keys()]);
  });

  it('with -f, continues after the last printed record', async () => {
    const stream = await streamWithKeys('abc');
    const batches = tail(stream, actionOf('tail a -n 1 -f') as TailAction, undefined);
    expect((await batches.next()).value).toMatchObject([{ data: 2 }]);
    await stream.append({ key: 'a', data: 3 });
    expect((await batches.next()).value).toMatchObject([{ data: 3 }]);
    await batches.return();
  });
});
