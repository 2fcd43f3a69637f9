import { execFileSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { ExpiringLock } from '../../../examples/lock-without-tokens/lock.ts';
import { runHistory, type LockFactory } from '../../services/coordination/histories/document-history.ts';
import { bundledForTests } from '../process/bundle.ts';

const program = bundledForTests(['examples/lock-without-tokens/main.ts']);

/** Counts the lost updates in 100 seeded histories with the given lock. */
async function lostUpdates(makeLock: LockFactory): Promise<number> {
  let lost = 0;
  for (let seed = 0; seed < 100; seed++) lost += (await runHistory(seed, makeLock)).lostUpdates.length;
  return lost;
}

describe('the lock-without-tokens example', () => {
  it('loses a sale without fencing tokens, but not with them', () => {
    const output = execFileSync(process.execPath, [program('main')], { encoding: 'utf8' });
    expect(output.split('\n')).toEqual([
      'Without tokens:',
      '  Ann has the lock, and sees 10 tickets',
      '  Ben has the lock, and sees 10 tickets',
      '  Ben sells 3, and writes that 7 are left',
      '  Ann sells 1, and writes that 9 are left',
      'With tokens:',
      '  Ann has the lock, and sees 10 tickets',
      '  Ben has the lock, and sees 10 tickets',
      '  Ben sells 3, and writes that 7 are left',
      '  Ann is refused: the token 1 is too old: the lock has had another owner since, with token 2; take the lock again',
      '',
    ]);
  });

  it('loses updates in random histories only without fencing tokens', async () => {
    const lock: LockFactory = (store, ttlMs) => new ExpiringLock(store, 'document', ttlMs);
    const withoutTokens: LockFactory = (store, ttlMs) => ({
      lock: async () => ({ release: (await lock(store, ttlMs).lock()).release }),
    });
    expect(await lostUpdates(withoutTokens)).toBeGreaterThan(10);
    expect(await lostUpdates(lock)).toBe(0);
  });
});
