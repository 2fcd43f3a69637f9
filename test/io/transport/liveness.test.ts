import { expect, it, vi } from 'vitest';
import { Liveness } from '../../../src/io/transport/stream/liveness.js';
import { BEAT_MS, type Pulse } from '../../../src/io/transport/stream/pulse.js';

it('measures silence from the first unanswered message, and rounds the timeout up to a tick', () => {
  const events: string[] = [];
  let beat = 0;
  const liveness: Liveness = new Liveness({ add: () => {} } as unknown as Pulse, true, 6.3 * BEAT_MS, {
    sayAlive: (isPing) => events.push(`${isPing ? 'ping' : 'pong'} ${beat}`),
    changed: () => events.push(liveness.isSilent ? `silent ${beat}` : 'back'),
    lost: () => events.push(`lost ${beat}`),
  });
  const silences = [3, 6, 6, 7].map((beats) => {
    liveness.received(false);
    for (beat = 1; beat <= beats; beat++) {
      liveness.sent();
      liveness.beat();
    }
    return events.splice(0).join(', ');
  });
  expect(silences).toEqual(['ping 2', 'ping 2, silent 4', 'back, ping 2, silent 4', 'back, ping 2, silent 4, lost 7']);
});

it('does not ping a peer that does not support pings', () => {
  const user = { sayAlive: vi.fn(), changed() {}, lost() {} };
  new Liveness({ add: () => {} } as unknown as Pulse, false, 1000, user).ask();
  expect(user.sayAlive).not.toHaveBeenCalled();
});
