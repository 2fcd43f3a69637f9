import { describe, expect, it } from 'vitest';
import { NotLeaderError } from '../../../../src/host/log/log-errors.ts';
import { drive } from '../../jobs/drive.ts';
import { bareMember } from './bare-member.ts';

describe('EmbeddedEngine.watch', () => {
  async function startWatch() {
    const member = await bareMember();
    const woken: (number | null)[] = [];
    const stop = member.engine.watch(member.info, (partition) => woken.push(partition));
    await member.clock.run(1);
    return { ...member, woken, stop, atStart: woken.splice(0) };
  }

  it('wakes all partitions on start and on the first response, then once per append', async () => {
    const { clock, append, woken, atStart } = await startWatch();
    for (const partition of [2, 0, 2]) {
      await append(partition);
      await clock.run(1);
    }
    expect(atStart).toEqual([null, null]);
    expect(woken).toEqual([2, 0, 2]);
  });

  it('reports appends that happened while there was no leader', async () => {
    const { clock, service, ask, append, woken } = await startWatch();
    ask.mockRejectedValueOnce(new NotLeaderError(null));
    service.releaseWatches();
    await clock.run(1);
    for (const partition of [2, 0, 1]) await append(partition);
    await clock.run(100);
    expect(woken).toEqual([0, 1, 2]);
  });

  it.each(['stop', 'close'])('sends no more requests after %s', async (end) => {
    const { clock, engine, info, ask, stop } = await startWatch();
    ask.mockClear();
    if (end === 'stop') stop();
    else await engine.close().then(() => engine.watch(info, () => {}));
    await clock.run(30_000);
    expect(ask).not.toHaveBeenCalled();
  });
});

it.each([
  ['bounds', 'failed'],
  ['sweep', 'unknown'],
  ['delete', 'unknown'],
  ['open', 'unknown'],
  ['append', 'unknown'],
] as const)('%s rejects with outcome %s when there is no leader', async (call, outcome) => {
  const { clock, engine, info, ask, append } = await bareMember();
  ask.mockRejectedValue(new NotLeaderError(null));
  const calling = call === 'append' ? append(0) : engine[call](info);
  await expect(drive<unknown>(clock, calling, 50)).rejects.toMatchObject({ code: 'unavailable', outcome });
});
