import { describe, expect, it } from 'vitest';
import { checkBytes } from '../../../src/base/core/bytes.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { openRequests, type ReplicatedLog } from '../../../src/entries/host.ts';
import { inBatches, LeaderRoute, serveClients } from '../../../src/entries/host/sessions.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';

interface Setting {
  /** Called with a command's number before a member applies it. */
  readonly check?: (number: number, member: string) => void;
}

/** Starts two members of a fake log. A command is a number, and its result is ten times that number. */
function start({ check = () => {} }: Setting = {}) {
  const clock = new VirtualClock();
  const network = new MemoryNetwork({ clock });
  const applied: number[] = [];
  for (const id of ['a', 'b']) {
    const propose = (command: Uint8Array): Promise<number> => {
      checkBytes('command', command);
      check(command[0]!, id);
      applied.push(command[0]!);
      return Promise.resolve(10 * command[0]!);
    };
    const log = { propose, status: () => ({ addresses: { a: null, b: null } }) } as unknown as ReplicatedLog;
    const requests = openRequests(network.transport(id).channel('clients'), { clock });
    serveClients(requests, log);
  }
  const transport = network.transport('client');
  const requests = openRequests(transport.channel('clients'), { clock });
  const route = new LeaderRoute({ transport, requests, members: ['a'] });
  const proposer = inBatches(route, { clock });
  /** Proposes the numbers concurrently, and returns each result or error. */
  const together = async (...numbers: number[]): Promise<unknown[]> => {
    const all = numbers.map((number) => proposer.propose(Uint8Array.of(number)).catch((error: unknown) => error));
    await Promise.resolve();
    await clock.run(1000);
    return Promise.all(all);
  };
  return { applied, route, together };
}

function refusing(number: number, error: Error): Setting {
  return {
    check: (given) => {
      if (given === number) throw error;
    },
  };
}

it('`inBatches` sends each command as a separate request', async () => {
  const { route, together } = start();
  expect([await together(1, 2, 3), route.sentToOthers]).toEqual([[10, 20, 30], 3]);
});

describe('a batch of commands from a version 0.1 client', () => {
  const list = [1, 2, 3].map((number) => Uint8Array.of(number));

  it('gets one result per command, and the result of a refused command is `send-alone`', async () => {
    const { applied, route } = start(refusing(2, new QuorateError('too-large', 'no')));
    expect([await route.ask(list), applied]).toEqual([
      [10, 'send-alone', 30],
      [1, 3],
    ]);
  });

  it.each([
    ['an unknown outcome', new QuorateError('timeout', 'late', { outcome: 'unknown' })],
    ['a plain `Error`', new Error('broken')],
  ])('has an unknown outcome if one command fails with %s', async (_, error) => {
    await expect(start(refusing(2, error)).route.ask(list)).rejects.toMatchObject({ outcome: 'unknown' });
  });

  it('may contain at most 2048 commands', async () => {
    const { applied, route, together } = start();
    const ask = (count: number) => route.ask(Array(count).fill(Uint8Array.of(1))).catch((error: unknown) => error);
    const [, refusal] = await Promise.all([ask(2048), ask(2049), together()]);
    expect([applied.length, refusal]).toMatchObject([2048, { code: 'no-batches', outcome: 'failed' }]);
  });
});
