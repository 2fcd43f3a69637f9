import { describe, expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { encodeBatch } from '../../../src/replication/state/batch.ts';
import { CommandService } from '../../../src/replication/state/command-service.ts';

function setup() {
  const log = { read: vi.fn(), propose: vi.fn() };
  const kind = { isChangeoverDue: true, announcedMembers: [...'bcd'] };
  const ask = vi.fn(async () => {});
  return { log, kind, ask, service: new CommandService({ log, kind, peers: { ask } } as never) };
}

describe('the switch from replicating calls to updates', () => {
  it('is proposed only once, after every member has responded', async () => {
    const { service, ask, log } = setup();
    ask.mockResolvedValueOnce().mockRejectedValueOnce(new Error('away'));
    await service.switchToUpdates();
    expect(log.propose).not.toHaveBeenCalled();
    await Promise.all([service.switchToUpdates(), service.switchToUpdates()]);
    expect(log.propose).toHaveBeenCalledOnce();
  });

  it('is not proposed if the latest log shows that the switch is no longer needed', async () => {
    const { service, kind, log } = setup();
    log.read.mockImplementation(() => (kind.isChangeoverDue = false));
    await service.switchToUpdates();
    expect(log.propose).not.toHaveBeenCalled();
  });

  it('rejects a waiting command with a `failed` outcome if the switch times out', async () => {
    const { service, kind, log } = setup();
    kind.announcedMembers = [];
    log.propose.mockRejectedValue(new QuorateError('timeout', 'late', { outcome: 'unknown' }));
    await expect(service.propose(Uint8Array.of(0))).rejects.toMatchObject({ outcome: 'failed' });
  });
});

describe("a member whose state version differs from the data's, replicating calls without batches", () => {
  const maintenance = Uint8Array.of(0xf9);
  const call = Uint8Array.of(0xfa);

  it.each([
    ['accepts a command that calls no user function', maintenance, { value: 'taken' }],
    [
      'rejects a batch that contains a call with `version-differs`',
      encodeBatch([maintenance, call]),
      { reason: { code: 'version-differs' } },
    ],
    [
      'rejects a batch without calls with `no-batches`',
      encodeBatch([maintenance, maintenance]),
      { reason: { code: 'no-batches' } },
    ],
  ])('%s', async (_, command, end) => {
    const service = new CommandService({
      log: { propose: async () => 'taken' },
      kind: {},
      peers: {},
      confirmTime: () => null,
      versions: { refusalOfCall: () => new QuorateError('version-differs', 'too new') },
      machine: {
        contents: { chain: null },
        programs: {},
        time: { read: () => 0 },
        callsFunction: (one: Uint8Array) => one[0] === call[0],
      },
    } as never);
    expect(await Promise.allSettled([service.propose(command)])).toMatchObject([end]);
  });
});
