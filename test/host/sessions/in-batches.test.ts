import { describe, expect, it } from 'vitest';
import { checkBytes, QuorateError } from '../../../src/core/index.js';
import { openRequests, type ReplicatedLog } from '../../../src/host/index.js';
import { inBatches, LeaderRoute, serveClients } from '../../../src/host/sessions.js';
import { NotLeaderError } from '../../../src/raft/index.js';
import { VirtualClock } from '../../../src/testing/index.js';
import { MemoryNetwork } from '../../../src/transport/memory.js';

interface Setting {
  /** What a member does with the number in a command, before it is applied. */
  readonly check?: (number: number, member: string) => void;
  /** Answers requests in the place of `serveClients`. */
  readonly handler?: (body: unknown, log: ReplicatedLog) => unknown;
}

/** Two members of a log that is none: a command is a number, and its answer ten times that. */
function start({ check = () => {}, handler }: Setting = {}) {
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
    if (handler === undefined) serveClients(requests, log);
    else requests.serve((body) => (body === 'members' ? {} : handler(body, log)));
  }
  const transport = network.transport('client');
  const requests = openRequests(transport.channel('clients'), { clock });
  const route = new LeaderRoute({ transport, requests, members: ['a'] });
  const proposer = inBatches(route, { clock });
  /** What comes of each of these: its answer, or its error. */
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

describe('inBatches', () => {
  it('sends commands that are made together as one request, and the log gets each by itself', async () => {
    const { applied, route, together } = start();
    expect([await together(1, 2, 3), applied, route.sentToOthers]).toEqual([[10, 20, 30], [1, 2, 3], 1]);
  });

  it('tells the refusal of one command to its caller alone, and proposes no other one twice', async () => {
    const { applied, together } = start(refusing(2, new QuorateError('too-large', 'no')));
    expect(await together(1, 2, 3)).toMatchObject([10, { code: 'too-large', outcome: 'failed' }, 30]);
    expect(applied).toEqual([1, 3]);
  });

  it.each([
    ['an unknown outcome', new QuorateError('timeout', 'late', { outcome: 'unknown' })],
    ['an error of another origin', new Error('broken')],
  ])('proposes nothing again after %s of one command, and says that it is not known', async (_, error) => {
    const { applied, together } = start(refusing(2, error));
    expect(await together(1, 2)).toMatchObject([{ outcome: 'unknown' }, { outcome: 'unknown' }]);
    expect(applied).toEqual([1]);
  });

  it('finds the leader', async () => {
    const { applied, together } = start({
      check: (_, member) => {
        if (member !== 'b') throw new NotLeaderError('b');
      },
    });
    expect(await together(1, 2)).toEqual([10, 20]);
    expect(applied.sort()).toEqual([1, 2]);
  });

  it('sends commands one by one to an older member, and no second list at once', async () => {
    const { route, together } = start({ handler: (body, log) => log.propose(body as Uint8Array) });
    expect([await together(1, 2), await together(3, 4), route.sentToOthers]).toEqual([[10, 20], [30, 40], 5]);
  });

  it('gives no caller an answer from a list that is too short', async () => {
    const { together } = start({ handler: () => [10] });
    const unknown = { code: 'malformed', outcome: 'unknown' };
    expect(await together(1, 2)).toMatchObject([unknown, unknown]);
  });

  it('has a list of 2048 commands proposed, and none of a longer one', async () => {
    const { applied, route, together } = start();
    const ask = (count: number) => route.ask(Array(count).fill(Uint8Array.of(1))).catch((error: unknown) => error);
    const [, refusal] = await Promise.all([ask(2048), ask(2049), together()]);
    expect([applied.length, refusal]).toMatchObject([2048, { code: 'no-batches', outcome: 'failed' }]);
  });

  it('refuses what is no route', () => {
    expect(() => inBatches({ propose: () => {} } as never)).toThrow('it must be a LeaderRoute');
  });
});
