import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.js';
import { CommandService } from '../../../src/replication/state/command-service.js';

function serving() {
  const log = { read: vi.fn(), propose: vi.fn() };
  const kind = { isChangeoverDue: true, announced: [...'bcd'] };
  const ask = vi.fn(async () => {});
  return { log, kind, ask, service: new CommandService({ log, kind, peers: { ask } } as never) };
}

describe('the changeover to updates', () => {
  it('waits for every announced member, and is then proposed once for all callers', async () => {
    const { service, ask, log } = serving();
    ask.mockResolvedValueOnce().mockRejectedValueOnce(new Error('away'));
    await service.changeOver();
    expect(log.propose).not.toHaveBeenCalled();
    await Promise.all([service.changeOver(), service.changeOver()]);
    expect(log.propose).toHaveBeenCalledOnce();
  });

  it('is not proposed if the rest of the log shows that it is not due', async () => {
    const { service, kind, log } = serving();
    log.read.mockImplementation(() => (kind.isChangeoverDue = false));
    await service.changeOver();
    expect(log.propose).not.toHaveBeenCalled();
  });

  it('does not pass its unknown outcome on to a command that waited for it', async () => {
    const { service, kind, log } = serving();
    kind.announced = [];
    log.propose.mockRejectedValue(new QuorateError('timeout', 'late', { outcome: 'unknown' }));
    await expect(service.propose(Uint8Array.of(0))).rejects.toMatchObject({ outcome: 'failed' });
  });
});
