import { createHash } from 'node:crypto';
import { seededRandom } from '../../../src/entries/core.ts';
import type { CommittedCommand } from '../../../src/entries/host.ts';
import { plainCommand, sessionLimits, type SessionMachine } from '../../../src/entries/host/sessions.ts';
import { encodeSessionCommand } from '../../../src/host/sessions/session-command.ts';
import { collect } from './ledger.ts';

/** Generates a random log, in batches, with every command type of the first version and some invalid bytes. */
export function randomLog(seed: number): CommittedCommand[][] {
  const random = seededRandom(seed);
  const below = (limit: number): number => Math.floor(random() * limit);
  const pick = <T>(...values: readonly T[]): T => values[below(values.length)]!;
  let [index, nowMs] = [0, 1_700_000_000_000];
  const opened = [1];
  const command = (): Uint8Array => {
    nowMs += pick(0, 1, 1, 50, 50, 1000, 1000, 10_000, 300_000);
    const stampMs = below(30) > 0 ? nowMs : pick(nowMs + below(10 ** 8), nowMs - below(10 ** 8), 0, 2 ** 53 - 1);
    const session = below(9) > 0 ? pick(...opened.slice(-6)) : below(index);
    const sequence = 1 + below(4) + Math.floor((index - session) / 9);
    const lowest = Math.max(1, sequence - below(5));
    switch (below(10)) {
      case 0:
        opened.push(index);
        return encodeSessionCommand({ type: 'open', stampMs, id: `c${below(30)}` });
      case 2:
        return encodeSessionCommand({ type: 'keepAlive', stampMs, session, lowest });
      case 3:
        return pick(encodeSessionCommand({ type: 'close', stampMs, session }), plainCommand(Uint8Array.of(below(200))));
      case 4: {
        const limits = { maxSessions: 2 + below(9), maxOutstanding: 2 + below(9), maxResultBytes: 4 + below(99) };
        const sessionTimeoutMs = pick(1000, 160_000, 3_600_000, 2 ** 40);
        return pick(sessionLimits({ ...limits, sessionTimeoutMs }), Uint8Array.of(below(256), below(256), below(4)));
      }
      default: {
        const payload = Uint8Array.of(97 + below(20));
        return encodeSessionCommand({ type: 'command', stampMs, session, sequence, lowest, payload });
      }
    }
  };
  return Array.from({ length: 60 }, () =>
    Array.from({ length: 1 + below(5) }, () => ({ index: ++index, data: command() })),
  );
}

/** Hashes a machine's answers and its snapshot after each batch of the log. */
export async function digest(machine: SessionMachine, log: readonly CommittedCommand[][]): Promise<string> {
  const hash = createHash('sha256');
  for (const batch of log) {
    hash.update(JSON.stringify(await machine.apply(batch)));
    hash.update(await collect(machine.snapshot()));
  }
  return hash.digest('hex').slice(0, 16);
}
