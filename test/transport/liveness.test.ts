import { expect, it, onTestFinished, vi } from 'vitest';
import { Liveness } from '../../src/transport/stream/liveness.ts';
import { TICK_MS, type Ticker } from '../../src/transport/stream/ticker.ts';

it('`Liveness` measures its timeout from the first unanswered message, in whole ticks', () => {
  const events: string[] = [];
  let beat = 0;
  const liveness: Liveness = new Liveness({ add: () => {} } as unknown as Ticker, 6.3 * TICK_MS, {
    sendKeepAlive: (isPing) => events.push(`${isPing ? 'ping' : 'pong'} ${beat}`),
    changed: () => events.push(liveness.isSilent ? `silent ${beat}` : 'back'),
    lost: () => events.push(`lost ${beat}`),
  });
  const silences = [3, 6, 6, 7].map((beats) => {
    liveness.received(false);
    for (beat = 1; beat <= beats; beat++) {
      liveness.sent();
      liveness.tick();
    }
    return events.splice(0).join(', ');
  });
  expect(silences).toEqual(['ping 2', 'ping 2, silent 4', 'back, ping 2, silent 4', 'back, ping 2, silent 4, lost 7']);
});

it('`Liveness` sends a keep-alive for data that is read after a pause of the process, before the next tick', () => {
  const now = vi.spyOn(performance, 'now');
  onTestFinished(() => now.mockRestore());
  const user = { sendKeepAlive: vi.fn(), changed() {}, lost() {} };
  const liveness = new Liveness({ add: () => {} } as unknown as Ticker, 5000, user);
  const counts = [0, TICK_MS - 1, 1500, 1501].map((ms) => {
    now.mockReturnValue(ms);
    liveness.received(true);
    return user.sendKeepAlive.mock.calls.length;
  });
  expect(counts).toEqual([1, 1, 2, 2]);
});
