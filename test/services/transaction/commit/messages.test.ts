import { describe, expect, it, vi } from 'vitest';
import {
  threePhaseCommit,
  twoPhaseCommit,
  type AnyCommitProtocol,
  type CommitCommand,
} from '../../../../src/entries/transaction/commit.ts';

const participants = ['a', 'b', 'd'];

/**
 * Wraps a state machine so that each input returns its effects as strings. `durably` marks an effect that waits for the
 * writes of the same step.
 */
function machineOf(protocol: AnyCommitProtocol, id: string) {
  const journal: unknown[] = [];
  let machine = protocol.create(id, protocol.initialState(id));
  let written = 0;
  let now = 0;
  const format = (item: unknown): string => {
    const { type, vote, decision, standing } = item as Record<string, string | undefined>;
    return [type, vote ?? decision ?? standing].join(' ').trim();
  };
  const step = (input: Parameters<typeof machine.step>[0]): string[] => {
    machine.step(input, now);
    const { writes, messages, outputs } = machine.take();
    journal.push(...writes);
    written += writes.length;
    const when = (after: number): string => (writes.length > 0 && after === written ? ' durably' : '');
    return [
      ...messages.map(({ to, message, after }) => `${to}: ${format(message)}${when(after)}`),
      ...outputs.map(({ output, after }) => format(output) + when(after)),
    ];
  };
  const defaults = { transaction: 't', attempt: 2, participants, coordinator: 'c', heuristic: null };
  step({ type: 'wake' });
  return {
    receive: (from: string, type: string, more = {}) =>
      step({ type: 'message', from, message: { type, ...defaults, ...more } }),
    command: (type: string, more = {}) =>
      step({ type: 'command', command: { type, ...defaults, ...more } as CommitCommand }),
    wake: () => ((now = machine.wakeAt), step({ type: 'wake' })),
    checkpoint: () => [...protocol.recordsOf(machine.state())],
    /** Restarts the machine from a checkpoint of its journal. */
    restart(): string[] {
      const replayed = (records: Iterable<unknown>) => {
        const state = protocol.initialState(id);
        for (const record of records) protocol.replay(state, protocol.parseRecord(record));
        return state;
      };
      machine = protocol.create(id, replayed(protocol.recordsOf(replayed(journal))));
      written = 0;
      return step({ type: 'wake' });
    },
  };
}

const yes = { vote: 'yes' };
const committed = { decision: 'committed' };
const aborted = { decision: 'aborted' };
const toAll = (line: string): string[] => participants.map((id) => `${id}: ${line}`);

function preparedParticipant(protocol: AnyCommitProtocol) {
  const participant = machineOf(protocol, 'a');
  participant.receive('c', 'prepare');
  expect(participant.command('voted', yes)).toEqual(['c: vote yes durably']);
  return participant;
}

function votingCoordinator(protocol: AnyCommitProtocol) {
  const coordinator = machineOf(protocol, 'c');
  coordinator.command('commit');
  for (const id of 'aab') expect(coordinator.receive(id, 'vote', yes)).toEqual([]);
  return coordinator;
}

describe.each([twoPhaseCommit(), threePhaseCommit()])('in $name', (protocol) => {
  it('a coordinator ignores duplicate votes and votes from an earlier attempt', () => {
    const coordinator = votingCoordinator(protocol);
    coordinator.receive('d', 'vote', { ...yes, attempt: 1 });
    expect([coordinator.wake(), coordinator.wake()]).toEqual([[], ['d: prepare']]);
    expect(coordinator.receive('d', 'vote', { vote: 'no' })).toEqual(
      expect.arrayContaining(['a: decision aborted', 'b: decision aborted', 'decided aborted']),
    );
  });

  it('a participant repeats its vote after a restart, and keeps its prepared work', () => {
    const participant = preparedParticipant(protocol);
    participant.restart();
    expect(participant.command('found')).toEqual([]);
    expect(participant.receive('c', 'decision', { ...aborted, attempt: 1 })).toEqual([]);
    expect(participant.receive('c', 'prepare', { attempt: 3 })).not.toContain('c: vote yes');
    expect(participant.receive('c', 'prepare')).toEqual(['c: vote yes']);
  });

  it('a participant finishes a commit after a restart, whatever arrives later', () => {
    const participant = preparedParticipant(protocol);
    participant.receive('c', 'decision', committed);
    expect(participant.restart()).toEqual(['end committed']);
    expect(participant.command('found')).toEqual([]);
    for (const late of [committed, aborted]) expect(participant.receive('c', 'decision', late)).toEqual([]);
  });

  it('a checkpoint omits a transaction that has no votes yet', () => {
    const node = machineOf(protocol, 'a');
    expect(node.command('commit')).toContain('prepare');
    expect(node.checkpoint()).toEqual([]);
  });

  it('a participant that is preparing refuses another attempt, and obeys an abort', () => {
    const participant = machineOf(protocol, 'a');
    participant.receive('c', 'prepare');
    expect(participant.receive('c', 'prepare', { attempt: 3 })).toEqual(['c: vote no']);
    expect(participant.receive('c', 'decision', aborted).join()).toMatch(/^end aborted/);
    expect(participant.command('voted', yes)).toEqual([]);
  });

  it('rejects a message whose transaction id is `constructor` or `__proto__`', () => {
    const parse = (transaction: string): unknown =>
      protocol.parseMessage({ type: 'vote', transaction, attempt: 1, ...yes });
    expect(['t', 'constructor', '__proto__'].filter(parse)).toEqual(['t']);
  });
});

describe('in two-phase commit', () => {
  it('a coordinator resends its decision until it is acknowledged, and remembers it afterwards', () => {
    const coordinator = votingCoordinator(twoPhaseCommit());
    expect(coordinator.receive('a', 'ask')).toEqual([]);
    expect(coordinator.receive('d', 'vote', yes)).toEqual([
      ...toAll('decision committed durably'),
      'decided committed durably',
    ]);
    expect(coordinator.restart()).toEqual(toAll('decision committed'));
    for (const id of 'aad') coordinator.receive(id, 'ack', committed);
    expect(coordinator.receive('a', 'settle', { transactions: ['t'] })).toEqual([]);
    expect(coordinator.wake()).toEqual(['b: decision committed']);
    coordinator.receive('b', 'ack', committed);
    expect(coordinator.restart()).toEqual([]);
    expect([2, 1].flatMap((attempt) => coordinator.receive('a', 'ask', { attempt }))).toEqual([
      'a: decision committed',
      'a: decision aborted',
    ]);
    expect(coordinator.command('commit', { attempt: 3 })).toEqual(['decided committed']);
  });

  it('a participant acknowledges every duplicate of a decision, but commits once', () => {
    const participant = preparedParticipant(twoPhaseCommit());
    expect(participant.receive('c', 'decision', committed)).toEqual(['end committed']);
    expect(participant.command('ended')).toEqual(['c: ack committed']);
    expect(participant.receive('c', 'decision', committed)).toEqual(['c: ack committed']);
    participant.receive('c', 'settled', { transactions: ['t'] });
    expect(participant.receive('c', 'decision', committed)).toEqual(['c: ack committed']);
  });

  it('a participant that told a peer to abort votes no, even after a restart', () => {
    const participant = machineOf(twoPhaseCommit(), 'a');
    participant.receive('c', 'prepare');
    expect(participant.receive('b', 'ask')).toContain('b: decision aborted durably');
    participant.restart();
    expect(participant.receive('c', 'prepare')).toEqual(['c: vote no']);
  });

  it('a participant that voted read-only never tells a peer to abort, even after a restart', () => {
    const participant = machineOf(twoPhaseCommit(), 'a');
    participant.receive('c', 'prepare');
    expect(participant.command('voted', { vote: 'read-only' })).toEqual(['c: vote read-only durably']);
    participant.restart();
    expect(participant.receive('b', 'ask')).toEqual([]);
  });

  it('a sole participant makes the commit decision itself', () => {
    const protocol = twoPhaseCommit({ prepareTimeoutMs: 2, retryMs: 1 });
    const alone = { participants: ['a'] };
    const coordinator = machineOf(protocol, 'c');
    coordinator.command('commit', alone);
    expect([coordinator.wake(), coordinator.wake(), coordinator.wake()].flat()).toEqual(['a: prepare']);
    const participant = machineOf(protocol, 'a');
    participant.receive('c', 'prepare', alone);
    expect(participant.command('voted', yes)).toEqual(['c: committed durably', 'end committed durably']);
    participant.restart();
    expect(participant.receive('c', 'prepare', { ...alone, attempt: 3 })).toEqual(['c: committed']);
  });

  it.each(['yes', 'no', 'read-only'])(
    'a coordinator frees its slot after each transaction with the vote %s',
    (vote) => {
      const coordinator = machineOf(twoPhaseCommit({ maxTransactions: 1 }), 'c');
      for (const transaction of 'xyz') {
        expect(coordinator.command('commit', { transaction })).toEqual(toAll('prepare'));
        expect(coordinator.command('commit')).toEqual(['refused']);
        for (const id of participants) coordinator.receive(id, 'vote', { transaction, vote });
        for (const id of participants) coordinator.receive(id, 'ack', { transaction, ...committed });
      }
    },
  );

  it.each(['committed', 'aborted'])(
    'a coordinator answers a retried commit only once the decision log has recorded %s',
    (decision) => {
      const decisions = { record: vi.fn(), forget: vi.fn(), unfinished: vi.fn() };
      const coordinator = votingCoordinator(twoPhaseCommit({ decisions, maxTransactions: 1 }));
      expect(coordinator.receive('d', 'vote', yes)).toEqual(['record committed']);
      expect(coordinator.command('commit', { attempt: 3 })).toEqual([]);
      expect(coordinator.command('recorded', { decision })).toEqual([
        ...toAll(`decision ${decision}`),
        `decided ${decision}`,
      ]);
      for (const id of participants) coordinator.receive(id, 'ack', { decision });
      expect(coordinator.command('commit', { transaction: 'next' })).toEqual(toAll('prepare'));
    },
  );

  it.each([{ coordinators: ['c', 'e'] }, { maxTransactions: 1 }])(
    'a participant with %j does not abort an unknown transaction when a peer asks about it',
    (options) => {
      expect(preparedParticipant(twoPhaseCommit(options)).receive('b', 'ask', { transaction: 'u' })).toEqual([]);
    },
  );

  it('a restarted participant aborts prepared work for a transaction that it already refused', () => {
    const participant = machineOf(twoPhaseCommit(), 'a');
    participant.receive('c', 'prepare');
    participant.receive('b', 'ask');
    participant.restart();
    expect(participant.command('found')).toEqual(['end aborted']);
    participant.command('ended');
    expect(participant.receive('c', 'prepare')).toEqual(['c: vote no']);
  });

  it('a coordinator ignores a duplicate commit from the decision log', () => {
    const coordinator = machineOf(twoPhaseCommit(), 'c');
    coordinator.command('recorded', committed);
    coordinator.receive('a', 'ack', committed);
    expect(coordinator.command('recorded', committed)).toEqual([]);
  });
});

describe('in three-phase commit', () => {
  it('a coordinator commits once a quorum of distinct participants pre-commits in this attempt', () => {
    const coordinator = votingCoordinator(threePhaseCommit());
    expect(coordinator.receive('d', 'vote', yes)).toEqual(toAll('pre committed'));
    const ready = { standing: 'pre-committed' };
    for (const id of 'aa') expect(coordinator.receive(id, 'standing', ready)).toEqual([]);
    expect(coordinator.receive('b', 'standing', { standing: 'pre-aborted' })).toEqual([]);
    expect(coordinator.receive('d', 'standing', { ...ready, attempt: 1 })).toEqual([]);
    expect(coordinator.receive('d', 'standing', ready)).toEqual([...toAll('decision committed'), 'decided committed']);
  });

  it.each([
    ['committed', 'aborted'],
    ['aborted', 'committed'],
  ])('a participant stays pre-%s through a restart, and decides with a quorum', (decision, other) => {
    const participant = preparedParticipant(threePhaseCommit());
    const standing = `pre-${decision}`;
    expect(participant.receive('b', 'pre', { decision })).toEqual([`b: standing ${standing} durably`]);
    participant.restart();
    expect(participant.receive('d', 'pre', { decision: other })).toEqual([`d: standing ${standing}`]);
    expect(participant.receive('d', 'standing', { standing: `pre-${other}` })).toEqual([]);
    expect(participant.receive('b', 'standing', { standing, attempt: 1 })).toEqual([]);
    expect(participant.receive('b', 'standing', { standing })).toContain(`end ${decision} durably`);
  });

  it('a participant that is polled before its vote aborts, and never votes yes', () => {
    const participant = machineOf(threePhaseCommit(), 'a');
    participant.receive('c', 'prepare');
    expect(participant.receive('b', 'poll', { standing: 'prepared' })).toContain('b: standing aborted durably');
    expect(participant.command('voted', yes)).toEqual([]);
    participant.command('ended');
    participant.receive('b', 'standing', { standing: 'aborted' });
    expect(participant.receive('c', 'prepare')).toEqual(['c: standing aborted']);
  });

  it('a coordinator does not count votes as pre-commits', () => {
    expect(votingCoordinator(threePhaseCommit()).receive('d', 'standing', { standing: 'pre-committed' })).toEqual([]);
  });

  it('a participant ignores the status reported by a non-participant', () => {
    expect(preparedParticipant(threePhaseCommit()).receive('z', 'standing', { standing: 'aborted' })).toEqual([]);
  });

  it('rejects a quorum larger than the number of participants', () => {
    expect(() => threePhaseCommit({ quorums: (n) => ({ commit: n + 1, abort: 1 }) })).toThrow('quorums');
    expect(() => threePhaseCommit({ quorums: (n) => ({ commit: 1, abort: n + 1 }) })).toThrow('quorums');
  });

  it('a participant that has not voted yet ignores a pre-commit and its own timers', () => {
    const participant = machineOf(threePhaseCommit({ prepareTimeoutMs: 1 }), 'a');
    participant.receive('c', 'prepare');
    expect(
      [participant.receive('b', 'pre', committed), participant.wake(), participant.wake(), participant.wake()].flat(),
    ).toEqual([]);
  });
});

it('a sole participant does not refuse a retry while its earlier attempt may still commit', () => {
  const participant = machineOf(twoPhaseCommit(), 'a');
  participant.receive('c', 'prepare', { participants: ['a'] });
  expect(participant.receive('c', 'prepare', { participants: ['a'], attempt: 3 })).toEqual([]);
});

it('a three-phase participant that is polled before the vote request arrives refuses to prepare, even after a restart', () => {
  const participant = machineOf(threePhaseCommit(), 'a');
  expect(participant.receive('b', 'poll', { standing: 'prepared' })).toContain('b: standing aborted durably');
  participant.restart();
  expect(participant.receive('c', 'prepare')).toEqual(['c: standing aborted']);
});

it.each([twoPhaseCommit(), threePhaseCommit()])(
  'a coordinator of $name does not abort when participants report that an earlier attempt is still pending',
  (protocol) => {
    const coordinator = machineOf(protocol, 'c');
    coordinator.command('commit');
    for (const id of participants)
      expect(coordinator.receive(id, 'vote', { vote: 'no', outcome: 'pending' })).toEqual([]);
  },
);

describe('with several attempts in two-phase commit', () => {
  it('a coordinator aborts if no participant knows of a commit', () => {
    const coordinator = machineOf(twoPhaseCommit(), 'c');
    coordinator.command('commit');
    const effects = participants.map((id) => coordinator.receive(id, 'vote', { vote: 'no', outcome: 'unknown' }));
    expect(effects).toEqual([[], [], ['decided aborted']]);
  });

  it.each(['decision', 'ask'])('a late `%s` does not abort a finished commit', (type) => {
    const participant = preparedParticipant(twoPhaseCommit());
    participant.receive('c', 'decision', committed);
    participant.command('ended');
    participant.receive('c', 'settled', { transactions: ['t'] });
    expect(participant.receive('b', type, { ...aborted, attempt: 3 })).toEqual([]);
  });

  it('a participant does not remember a refused transaction as committed', () => {
    const participant = machineOf(twoPhaseCommit(), 'a');
    participant.receive('b', 'ask');
    participant.command('ended');
    participant.receive('c', 'settled', { transactions: ['t'] });
    expect(participant.checkpoint()).toEqual([]);
    participant.restart();
    expect(participant.checkpoint()).toEqual([]);
  });

  it('a node that is still preparing an earlier attempt does not answer a retry', () => {
    const node = machineOf(twoPhaseCommit(), 'a');
    node.receive('a', 'prepare', { attempt: 1 });
    expect(node.command('commit')).toEqual(['b: prepare', 'd: prepare']);
  });
});
