/**
 * Why a lock needs fencing tokens: Ann pauses until after her lock expires, does not notice, and overwrites Ben's sale.
 * The lock cannot prevent this, because she may pause after any check. The protected resource can, by rejecting her
 * stale token.
 */
import { Fence, memoryStore } from 'quorate/coordination';
import { pause } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { ExpiringLock } from './lock.ts';

async function sale(fence: Fence | null): Promise<void> {
  const clock = new VirtualClock();
  const store = memoryStore({ clock });
  let tickets = 10;

  async function sell(name: string, count: number, pausedMs: number): Promise<void> {
    const lock = await new ExpiringLock(store, 'tickets', 1000).lock();
    fence?.check(lock);
    const seen = tickets;
    console.log(`  ${name} has the lock, and sees ${seen} tickets`);
    await pause(clock, pausedMs);
    try {
      fence?.check(lock);
      tickets = seen - count;
      console.log(`  ${name} sells ${count}, and writes that ${tickets} are left`);
    } catch (error) {
      console.log(`  ${name} is refused: ${(error as Error).message}`);
    }
    await lock.release();
  }

  const sales = Promise.all([sell('Ann', 1, 3000), sell('Ben', 3, 10)]);
  await clock.run(5000);
  await sales;
}

console.log('Without tokens:');
await sale(null);
console.log('With tokens:');
await sale(new Fence());
